/** Downloads the managing pages when one of them is first shown. */
import { signal } from '@preact/signals';
import type { ComponentType } from 'preact';
import { useEffect } from 'preact/hooks';
import { Failed, Loading } from '../parts/states.tsx';

type Pages = typeof import('./managing-pages.ts');

/** Null if the download failed. */
const loaded = signal<Pages | null | undefined>(undefined);

async function load(): Promise<void> {
  loaded.value = await import('./managing-pages.ts').catch(() => null);
}

type PropsOf<Name extends keyof Pages> = Pages[Name] extends (props: infer P) => unknown
  ? P & object
  : never;

export function onDemand<Name extends keyof Pages>(name: Name): ComponentType<PropsOf<Name>> {
  return props => {
    useEffect(() => void load(), []);
    if (loaded.value === undefined) return <Loading />;
    if (loaded.value === null) {
      const why = 'The page cannot be loaded. The broker is unreachable, or has been upgraded.';
      return <Failed why={why} retry={() => location.reload()} />;
    }
    const Page = loaded.value[name] as ComponentType<object>;
    return <Page {...props} />;
  };
}
