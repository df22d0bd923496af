/**
 * Rules that keep the manual readable without the MQTT standard at hand. The manual is
 * every page below docs except the reference, the decision records and the notes of older releases.
 * One rule is for the pages in the folder bench.
 */
import { withoutCode } from './document-rules.ts';
import type { Tree } from './tree.ts';

const ADMIN_PORT = '9090';
const PERFORMANCE = 'docs/internals/performance.md';

function manualOf(tree: Tree): [page: string, text: string][] {
  return [...tree].filter(([path]) => /^docs\/(?!reference\/|adr\/|releases\/).*\.md$/.test(path));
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

/** A figure is a cell with a digit, and with no word longer than a unit such as "ms". */
function isFigure(cell: string): boolean {
  return /\d/.test(cell) && !/[a-z]{3}/i.test(cell);
}

/** A table of figures in the benchmarks' pages has a line below it that names commit and machine. */
export function labelledFigures(tree: Tree): string[] {
  const label = /^\n\*(?:Measured|Recorded) at commits? [\da-f]{7,}.* on .+\*\n/;
  const pages = [...tree].filter(([path]) => /^bench\/[^/]+\.md$/.test(path));
  return pages.flatMap(([page, text]) =>
    Array.from(text.matchAll(/(?:^\|.*\n)+/gm)).flatMap(({ 0: table, index }) => {
      const isLabelled = label.test(text.slice(index + table.length));
      if (isLabelled || !table.split('|').some(isFigure)) return [];
      const line = text.slice(0, index).split('\n').length;
      return [`${page}:${line}: add "*Measured at commit … on ….*" below this table`];
    }),
  );
}

/** The pages that the owner of one broker reads, each with its upper bound in words. */
const FIRST_PAGES = {
  'README.md': 900,
  'docs/start/install.md': 450,
  'docs/start/first-message.md': 450,
  'docs/start/setup.md': 900,
  'docs/guides/authorization.md': 900,
  'docs/operate/storage.md': 600,
  'docs/operate/monitoring.md': 700,
  'docs/operate/troubleshooting.md': 850,
  'docs/operate/upgrade.md': 400,
};

/** The pages that everybody reads stay short. Only their prose counts. No other page has a limit. */
export function shortFirstPages(tree: Tree): string[] {
  return Object.entries(FIRST_PAGES).flatMap(([page, wordsMax]) => {
    const prose = tree.get(page)?.replace(/^```.*?^```$|<!--.*?-->/gms, '');
    const words = prose?.match(/\S+/g)?.length ?? 0;
    if (words <= wordsMax) return [];
    return [`${page}: ${words} words, at most ${wordsMax}; move a rare case to the reference`];
  });
}
