/** Cuts the manual's pages into sections, and finds the sections that have all words of a search. */

export interface Section {
  readonly page: string;
  /** The headings above the section, followed by its own. */
  readonly title: string;
  readonly anchor: string;
  readonly text: string;
}

const hitsMax = 30;
const wordsMax = 12;
const excerptLength = 220;

/** Gives the headings of one page their anchors as GitHub does, which numbers a repeated heading. */
export class Anchors {
  readonly #counts = new Map<string, number>();

  next(heading: string): string {
    const anchor = heading
      .toLowerCase()
      .replace(/[^\w\s-]/g, '')
      .trim()
      .replace(/\s/g, '-');
    const count = this.#counts.get(anchor) ?? 0;
    this.#counts.set(anchor, count + 1);
    return count === 0 ? anchor : `${anchor}-${count}`;
  }
}

export function sectionsOf(page: string, markdown: string): Section[] {
  // A comment in a code block looks like a heading.
  const indented = markdown.replace(/^```.*?^```/gms, block => block.replace(/^#/gm, ' #'));
  const sections: Section[] = [];
  const anchors = new Anchors();
  let headings: string[] = [];
  for (const part of indented.split(/^(?=#+ )/m)) {
    const [line, level, heading] = /^(#+) (.*)/.exec(part) ?? [];
    if (line === undefined) continue;
    headings = [...headings.slice(0, level.length - 1), heading];
    const title = plainText(headings.join(' › '));
    const text = plainText(part.slice(line.length));
    sections.push({ page, title, anchor: anchors.next(heading), text });
  }
  return sections;
}

/** The best sections first, each with its text cut to an excerpt. */
export function searchSections(sections: readonly Section[], search: string): Section[] {
  const patterns = (search.match(/\S+/g) ?? []).slice(0, wordsMax).map(patternOf);
  return sections
    .map(section => ({ section, score: scoreOf(section, patterns) }))
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score)
    .slice(0, hitsMax)
    .map(({ section }) => ({ ...section, text: excerptOf(section.text, patterns[0]) }));
}

/** Matches at the start of a word, so that "RAM" does not find "program". */
function patternOf(word: string): RegExp {
  return new RegExp(`(?<![a-z])${word.replace(/\W/g, '\\$&')}`, 'gi');
}

function scoreOf({ page, title, text }: Section, patterns: readonly RegExp[]): number {
  const scores = patterns.map(
    pattern => (title.match(pattern) ? 5 : 0) + Math.min(3, text.match(pattern)?.length ?? 0),
  );
  if (scores.includes(0)) return 0;
  const isBackground = /\/(adr|internals)\/|^bench|CHANGELOG|reference\/conformance/.test(page);
  return scores.reduce((sum, score) => sum + score, 0) / (isBackground ? 10 : 1);
}

function excerptOf(text: string, pattern: RegExp): string {
  const start = text.lastIndexOf(' ', text.search(pattern) - excerptLength / 4) + 1;
  const end = start + excerptLength;
  return `${start > 0 ? '… ' : ''}${text.slice(start, end)}${end < text.length ? '…' : ''}`;
}

function plainText(markdown: string): string {
  return markdown
    .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .replace(/<!--.*?-->|```\w*|[`*]|\|[-:|]+\|/gs, '')
    .replace(/[\s|]+/g, ' ')
    .trim();
}
