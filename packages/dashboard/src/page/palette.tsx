/** The command palette: finds pages, clients and topics by part of their name. */
import { systemClock, type Timer } from '@godwit/runtime';
import { signal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { api } from './api/api.ts';
import './palette.css';
import { pages } from './pages/pages.ts';
import { Icon, type IconName } from './parts/icon.tsx';
import { linkTo } from './router.ts';

interface Hit {
  readonly icon: IconName;
  readonly text: string;
  readonly hint: string;
  readonly link: string;
}

const clientsShown = 6;
const typingMs = 150;

const isOpen = signal(false);
const text = signal('');
const clients = signal<readonly Hit[]>([]);
const chosen = signal(0);

export function openPalette(): void {
  text.value = '';
  clients.value = [];
  chosen.value = 0;
  isOpen.value = true;
}

addEventListener('keydown', event => {
  if (event.key.toLowerCase() !== 'k' || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  openPalette();
});

// Navigating, for example back, closes the palette.
addEventListener('hashchange', () => {
  isOpen.value = false;
});

let typing: Timer | undefined;

function search(typed: string): void {
  text.value = typed;
  chosen.value = 0;
  typing?.cancel();
  if (typed === '') clients.value = [];
  else typing = systemClock.after(typingMs, () => void findClients(typed));
}

async function findClients(typed: string): Promise<void> {
  const { items } = await api
    .clients({ search: typed, limit: clientsShown })
    .catch(() => ({ items: [] }));
  if (typed !== text.value) return;
  clients.value = items.map(({ clientId, isConnected }) => ({
    icon: 'clients',
    text: clientId,
    hint: isConnected ? 'connected' : 'away',
    link: linkTo('/client', { id: clientId }),
  }));
}

function hits(): readonly Hit[] {
  const typed = text.value;
  const asked = typed.toLowerCase();
  const ofPages = pages
    .filter(({ title, within }) => within === undefined && title.toLowerCase().includes(asked))
    .map(({ icon, title, path }) => ({ icon, text: title, hint: 'page', link: linkTo(path) }));
  const follow: Hit = {
    icon: 'live',
    text: typed,
    hint: 'follow this topic',
    link: linkTo('/live', { filter: typed }),
  };
  return [...ofPages, ...clients.value, ...(typed === '' ? [] : [follow])];
}

export function Palette() {
  const dialog = useRef<HTMLDialogElement>(null);
  const open = isOpen.value;
  // Open before the next keystroke, which belongs in the search field.
  useLayoutEffect(() => {
    if (open && !dialog.current?.open) dialog.current?.showModal();
  }, [open]);
  if (!open) return null;
  const close = (): void => {
    isOpen.value = false;
  };
  const found = hits();
  const at = Math.min(chosen.value, found.length - 1);
  const onKey = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step !== undefined) {
      event.preventDefault();
      chosen.value = (at + step + found.length) % found.length;
    } else if (event.key === 'Enter' && found[at] !== undefined) {
      event.preventDefault();
      location.hash = found[at].link;
      close();
    }
  };
  return (
    <dialog ref={dialog} class="palette" aria-label="Find" onClose={close}>
      <label>
        <Icon name="search" />
        <span class="hidden">Page, client or topic</span>
        <input
          autofocus
          role="combobox"
          aria-expanded="true"
          aria-controls="hits"
          aria-activedescendant={`hit-${at}`}
          autocomplete="off"
          spellcheck={false}
          placeholder="Page, client or topic"
          value={text.value}
          onInput={event => search(event.currentTarget.value)}
          onKeyDown={onKey}
        />
      </label>
      <div id="hits" role="listbox" aria-label="Found">
        {found.map(({ icon, text: name, hint, link }, index) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents: keys are heard by the field above
          <div
            key={link}
            id={`hit-${index}`}
            role="option"
            aria-selected={index === at}
            onClick={() => {
              location.hash = link;
              close();
            }}
          >
            <Icon name={icon} size={18} />
            <span>{name}</span>
            <small>{hint}</small>
          </div>
        ))}
      </div>
    </dialog>
  );
}
