/** A field whose text is the parameter `search` of the page's address. */
import { place, refine } from '../router.ts';

export function SearchField({ label }: { readonly label: string }) {
  return (
    <label class="field wide">
      {label}
      <input
        type="search"
        value={place.value.query.get('search') ?? ''}
        placeholder="All"
        autocapitalize="none"
        spellcheck={false}
        onInput={event => refine({ search: event.currentTarget.value })}
      />
    </label>
  );
}
