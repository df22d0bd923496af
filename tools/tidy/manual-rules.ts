/**
 * Rules that keep the manual readable without the MQTT standard at hand. The manual is
 * every page below docs except the reference and the decision records.
 */
import { withoutCode } from './document-rules.ts';
import type { Tree } from './tree.ts';

const ADMIN_PORT = '9090';
const PERFORMANCE = 'docs/internals/performance.md';
/** Upper bound on the words of all pages below docs that are not generated. Cut text instead of raising it. */
const WORDS_MAX = 122_500;

/** Words of the glossary, by heading. Those with an everyday meaning, such as "share", are left out. */
const OWN_WORDS: Readonly<Record<string, RegExp>> = {
  home: /\bhomes?\b(?!-|\s+(?:folder|directory|assistant))/i,
  door: /\bdoors?\b/i,
  standby: /\bstandbys?\b/i,
  'log-server': /\blog\s+servers?\b/i,
  flow: /\bflows?\b(?!\s+control)/i,
  'dead-letter': /\bdead\s+letters?\b/i,
};

function manualOf(tree: Tree): [page: string, text: string][] {
  return [...tree].filter(([path]) => /^docs\/(?!reference\/|adr\/).*\.md$/.test(path));
}

/** Prose gives a reason code by its name, not as a number such as 0x97. */
export function namedReasonCodes(tree: Tree): string[] {
  return manualOf(tree).flatMap(([page, text]) =>
    Array.from(
      withoutCode(text).matchAll(/\b0x[89A][\dA-F]\b/gi),
      ([code]) => `${page}: give the name of the reason code ${code}`,
    ),
  );
}

/** A page links each word of our own to the glossary before it uses the word in plain prose. */
export function glossaryLinks(tree: Tree): string[] {
  const pages = manualOf(tree).filter(([page]) => !page.endsWith('/glossary.md'));
  return pages.flatMap(([page, text]) =>
    Object.entries(OWN_WORDS).flatMap(([anchor, word]) => {
      const link = new RegExp(String.raw`\[[^\]]*\]\([^)]*glossary\.md#${anchor}\)`);
      const [before] = withoutCode(text).split(link);
      const prose = before.replace(/\[[^\]]*\]\([^)]*\)|^#.*|<[^>]*>/gm, '');
      const [used] = word.exec(prose) ?? [];
      return used ? [`${page}: link the first '${used}' to glossary.md#${anchor}`] : [];
    }),
  );
}

/** All examples use the admin port that `godwit setup` writes. */
export function oneAdminPort(tree: Tree): string[] {
  const uses = /(?:\[admin\]\s+(?:host.*\s+)?port = |--admin |ADMIN__PORT=)(\d+)|:(\d+)\/api\/v1/g;
  return manualOf(tree).flatMap(([page, text]) =>
    Array.from(text.matchAll(uses), ([, setting, url]) => setting ?? url)
      .filter(port => port !== ADMIN_PORT)
      .map(port => `${page}: uses the admin port ${port}; examples use ${ADMIN_PORT}`),
  );
}

/** Each time in the README is a cell of the performance page, so a new run updates both. */
export function citedFigures(tree: Tree): string[] {
  const cells = new Set((tree.get(PERFORMANCE) ?? '').match(/(?<=\| )[\d.]+(?=[ ,])/g));
  return Array.from((tree.get('README.md') ?? '').matchAll(/([\d.]+) µs/g))
    .filter(([, figure]) => !cells.has(figure))
    .map(([time]) => `README.md: ${time} is not in a table of ${PERFORMANCE}`);
}

/** The pages that people write, including the reference and the decision records, do not grow. */
export function shortManual(tree: Tree, wordsMax: number = WORDS_MAX): string[] {
  const words = [...tree]
    .filter(([path, text]) => /^docs\/.*\.md$/.test(path) && !isGenerated(text))
    .reduce((sum, [, text]) => sum + (text.match(/\S*\w\S*/g)?.length ?? 0), 0);
  if (words <= wordsMax) return [];
  return [`docs: ${words} words, at most ${wordsMax}; remove what is outdated or repeated`];
}

function isGenerated(page: string): boolean {
  return /^<!-- Generated: |This page is generated/m.test(page);
}
