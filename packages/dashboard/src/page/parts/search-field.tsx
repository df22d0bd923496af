/** A field whose text is the parameter `search` of the page's address. */
import { place, refine } from '../router.ts';

interface Props {
  readonly label: string;
  readonly placeholder?: string;
}

export function SearchField({ label, placeholder = 'All' }: Props) {
  return (
    <label class="field wide">
      {label}
      <input
        type="search"
        value={place.value.query.get('search') ?? ''}
        placeholder={placeholder}
        autocapitalize="none"
        spellcheck={false}
        onInput={event => refine({ search: event.currentTarget.value })}
      />
    </label>
  );
}
