/**
 * The expanded part of the topic tree: topics with retained messages or live traffic. A branch is
 * identified by its prefix, such as `site/north/`; the root's prefix is empty.
 */
import { type ReadonlySignal, signal } from '@preact/signals';
import type { TopicLevel } from '../api/answers.ts';
import { api } from '../api/api.ts';
import type { Pulse } from './pulse.ts';

/** The names of a level that are fetched and shown at once. */
const namesOfPage = 200;
/** The most names that the broker returns for one request. */
const namesMax = 1_000;

const collator = new Intl.Collator('en', { numeric: true });

/** Sorts `room2` before `room10`, and the broker's own `$` topics last. */
export function topicOrder(a: string, b: string): number {
  return Number(a.startsWith('$')) - Number(b.startsWith('$')) || collator.compare(a, b);
}

interface Branch {
  readonly levels: readonly TopicLevel[];
  /** Offset of the next page; null if all pages are loaded. */
  readonly next: number | null;
  /** Upper bound on the names shown, including those that have only live traffic. */
  readonly shownMax: number;
}

export type TreeRow =
  | {
      readonly kind: 'level';
      /** A topic or a topic prefix. */
      readonly path: string;
      readonly depth: number;
      readonly level: TopicLevel;
    }
  /** More of the names after `prefix` can be fetched. */
  | { readonly kind: 'more'; readonly prefix: string; readonly depth: number };

export class TopicTree {
  readonly #branches = signal<ReadonlyMap<string, Branch>>(new Map());
  readonly #open = signal<ReadonlySet<string>>(new Set());
  readonly #error = signal<string | undefined>(undefined);
  readonly #pulse: Pulse;

  constructor(pulse: Pulse) {
    this.#pulse = pulse;
  }

  get error(): ReadonlySignal<string | undefined> {
    return this.#error;
  }

  isOpen(prefix: string): boolean {
    return this.#open.value.has(prefix);
  }

  /** The visible rows from top to bottom; undefined until the root is loaded. */
  rows(): readonly TreeRow[] | undefined {
    return this.#branches.value.has('') ? this.#after('', 0) : undefined;
  }

  /** Collapses a branch, or expands it along with any only child. */
  async toggle(prefix: string): Promise<void> {
    const open = new Set(this.#open.value);
    if (open.delete(prefix)) {
      this.#open.value = open;
      return;
    }
    this.#open.value = open.add(prefix);
    const [only, ...others] = await this.#load(prefix, 0, namesOfPage);
    if (only === undefined || others.length > 0 || only.below === 0) return;
    const inner = `${prefix}${only.name}/`;
    if (!this.isOpen(inner)) await this.toggle(inner);
  }

  /** Expands the branches that lead to a topic. */
  async reveal(topic: string): Promise<void> {
    for (let end = topic.indexOf('/'); end !== -1; end = topic.indexOf('/', end + 1)) {
      const prefix = topic.slice(0, end + 1);
      if (this.isOpen(prefix)) continue;
      this.#open.value = new Set(this.#open.peek()).add(prefix);
      await this.#load(prefix, 0, namesOfPage);
    }
  }

  /** Shows the next page of names under `prefix`. */
  async more(prefix: string): Promise<void> {
    const known = this.#branches.peek().get(prefix)!;
    const shownMax = known.shownMax + namesOfPage;
    if (known.next === null) this.#set(prefix, { ...known, shownMax });
    else await this.#load(prefix, known.next, shownMax);
  }

  /**
   * Fetches the open branches again. The first call also opens the root's only child.
   * @param cutsLong whether to include branches that are too long for one request, and so cut them
   */
  async refresh(cutsLong = false): Promise<void> {
    if (!this.#open.peek().has('')) return this.toggle('');
    for (const prefix of this.#open.peek()) {
      const shownMax = this.#branches.peek().get(prefix)?.shownMax ?? namesOfPage;
      if (cutsLong || shownMax <= namesMax)
        await this.#load(prefix, 0, Math.min(shownMax, namesMax));
    }
  }

  /** The top levels that begin with `$`, which the filter `#` does not match. */
  reserved(): readonly string[] {
    const levels = this.#branches.value.get('')?.levels ?? [];
    return levels.map(({ name }) => name).filter(name => name.startsWith('$'));
  }

  #set(prefix: string, branch: Branch): void {
    this.#branches.value = new Map(this.#branches.peek()).set(prefix, branch);
  }

  /** Fetches the names under `prefix` from `offset` up to `shownMax`. */
  async #load(prefix: string, offset: number, shownMax: number): Promise<readonly TopicLevel[]> {
    const known = this.#branches.peek().get(prefix)?.levels.slice(0, offset) ?? [];
    // A topic may begin with `/`: then its first level is empty, and not the top.
    const asked = prefix === '' ? undefined : prefix.slice(0, -1);
    try {
      const { items, next } = await api.topics({
        prefix: asked,
        offset,
        limit: shownMax - offset,
        leaves: true,
      });
      this.#set(prefix, { levels: [...known, ...items], next, shownMax });
      this.#error.value = undefined;
      return items;
    } catch (error) {
      this.#error.value = (error as Error).message;
      return [];
    }
  }

  #after(prefix: string, depth: number): readonly TreeRow[] {
    const branch = this.#branches.value.get(prefix);
    if (branch === undefined) return [];
    const levels = this.#levels(prefix, branch.levels);
    const rows = levels.slice(0, branch.shownMax).flatMap((level): readonly TreeRow[] => {
      const path = prefix + level.name;
      const row = { kind: 'level', path, depth, level } as const;
      return this.isOpen(`${path}/`) ? [row, ...this.#after(`${path}/`, depth + 1)] : [row];
    });
    const isWhole = branch.next === null && levels.length <= branch.shownMax;
    return isWhole ? rows : [...rows, { kind: 'more', prefix, depth }];
  }

  /** Merges the retained levels with those that have only live traffic, sorted. */
  #levels(prefix: string, retained: readonly TopicLevel[]): readonly TopicLevel[] {
    const known = new Set(retained.map(({ name }) => name));
    const others = [...this.#pulse.after(prefix)].filter(name => !known.has(name));
    const passing = others.map(name => ({ name, message: null, below: 0 }));
    return [...retained, ...passing].sort((a, b) => topicOrder(a.name, b.name));
  }
}
