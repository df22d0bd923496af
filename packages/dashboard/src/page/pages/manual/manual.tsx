/** The manual that is installed with the broker, and a search in it. */
import { useEffect } from 'preact/hooks';
import { ManualSearch } from '../../format/manual-search.ts';
import { sectionsOf } from '../../format/manual-sections.ts';
import { useResource } from '../../live/resource.ts';
import { SearchField } from '../../parts/search-field.tsx';
import { Empty, Failed, Loading } from '../../parts/states.tsx';
import { linkTo, place } from '../../router.ts';
import './manual.css';
import { allPages, textOf } from './manual-texts.ts';
import { Markdown } from './markdown.tsx';

// This page shows a part of the manual, so it comes in the same download.
export { ConnectDevice } from './connect-device.tsx';

let manualSearch: ManualSearch | undefined;

async function loadSearch(): Promise<ManualSearch> {
  const loads = (await allPages())
    .filter(page => page.endsWith('.md'))
    .map(async page => sectionsOf(page, await textOf(page)));
  manualSearch ??= new ManualSearch((await Promise.all(loads)).flat());
  return manualSearch;
}

export function Manual() {
  const { query } = place.value;
  const search = query.get('search')?.trim();
  return (
    <>
      <div class="manual">
        <SearchField label="Search the manual" placeholder="A subject or an error" />
      </div>
      {search ? (
        <Hits search={search} />
      ) : (
        <Page page={query.get('page') ?? 'docs/README.md'} at={query.get('at') ?? ''} />
      )}
    </>
  );
}

function Page({ page, at }: { readonly page: string; readonly at: string }) {
  const { data, error, reload } = useResource(page, async () => {
    const pages = await allPages();
    if (!pages.includes(page)) throw new Error(`The manual has no page ${page}`);
    return { page, pages, text: await textOf(page) };
  });
  useEffect(() => {
    const heading = document.querySelector(`:not(h1)[data-anchor="${CSS.escape(at)}"]`);
    if (heading) heading.scrollIntoView();
    else scrollTo(0, 0);
  }, [data, at]);
  if (error) return <Failed why={error} retry={reload} />;
  return data ? <Markdown {...data} /> : <Loading />;
}

function Hits({ search }: { readonly search: string }) {
  const { data, error, reload } = useResource('search', loadSearch);
  if (error) return <Failed why={error} retry={reload} />;
  if (data === undefined) return <Loading />;
  const hits = data.find(search);
  return (
    <div class="manual">
      <h1>Search results</h1>
      {hits.length === 0 && <Empty title="No section has any of these words" />}
      {hits.map(({ page, title, anchor, text }) => (
        <p key={`${title} ${text}`}>
          <a href={linkTo('/manual', { page, at: anchor })}>{title}</a>
          <br />
          <span class="quiet">{text}</span>
        </p>
      ))}
    </div>
  );
}
