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

/** Words that people type, each with a pattern for the manual's spellings of it. */
const spellings: ReadonlyMap<string, string> = new Map([
  ['authorised', 'authorized'],
  ['backup', 'back ?up'],
  ['failover', 'failover|high availability'],
  ['forgot', 'forg[eo]t'],
  ['keepalive', 'keep ?alive'],
  ['logs', 'logs?\\b'],
  ['persistence', 'persisten|durability'],
  ['ssl', 'ssl|tls'],
  ['uninstall', 'apt remove'],
]);

/** The weight of a page's hits, by the first pattern that its path matches. Other pages have 1. */
const pageWeights: readonly [path: RegExp, weight: number][] = [
  [/\/(adr|internals)\/|^bench|CHANGELOG|reference\/conformance/, 0.05],
  [/\/reference\/|^packages/, 0.6],
  [/troubleshooting/, 1.5],
];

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
  const words = (search.toLowerCase().match(/[^\s"„“”]+/g) ?? []).slice(0, wordsMax);
  const patterns = words.map(word => patternOf([word]));
  const phrase = patternOf(words);
  return sections
    .map(section => ({ section, score: scoreOf(section, patterns, phrase) }))
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score)
    .slice(0, hitsMax)
    .map(({ section }) => ({ ...section, text: excerptOf(section.text, patterns[0]) }));
}

/** Matches the words in a row, from the start of a word, so that "RAM" does not find "program". */
function patternOf(words: readonly string[]): RegExp {
  const parts = words.map(word => `(?:${spellings.get(word) ?? word.replace(/\W/g, '\\$&')})`);
  return new RegExp(`(?<![a-z])${parts.join(' ')}`, 'gi');
}

function scoreOf(section: Section, patterns: readonly RegExp[], phrase: RegExp): number {
  const { page, title, text } = section;
  const headings = title.split(' › ');
  const heading = headings.at(-1)!;
  // A short heading with the word names the section's subject, and a page's title that of all its sections.
  const headingScore = (headings.length === 1 ? 8 : 3) + 6 / heading.split(' ').length;
  const scores = patterns.map(
    pattern =>
      (heading.match(pattern) ? headingScore : title.match(pattern) ? 2 : 0) +
      Math.min(3, text.match(pattern)?.length ?? 0),
  );
  if (scores.length === 0 || scores.includes(0)) return 0;
  if (scores.length > 1 && `${title} ${text}`.match(phrase)) scores.push(10);
  const [, weight = 1] = pageWeights.find(([path]) => path.test(page)) ?? [];
  return weight * scores.reduce((sum, score) => sum + score, 0);
}

function excerptOf(text: string, pattern: RegExp): string {
  const start = text.lastIndexOf(' ', text.search(pattern) - excerptLength / 4) + 1;
  const end = start + excerptLength;
  return `${start > 0 ? '… ' : ''}${text.slice(start, end)}${end < text.length ? '…' : ''}`;
}

function plainText(markdown: string): string {
  return markdown
    .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .replace(/```mermaid.*?```|<!--.*?-->|```\w*|[`*]|\|[-:|]+\|/gs, '')
    .replace(/[\s|]+/g, ' ')
    .trim();
}
