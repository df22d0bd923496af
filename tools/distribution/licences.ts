/** Collects the licences of everything in an unpacked archive or Debian package into one text. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { readManifest } from './workspace.ts';

/** Matches the names of files that hold a licence, or a notice that a licence asks for. */
export const licenceFile: RegExp = /^(licen[cs]e|notice|copying|copyright)(?!.*\.[cm]?[jt]s$)/i;
const packageManifest = /(^|\/)node_modules\/(@[^/]+\/)?[^/@]+\/package\.json$|^package\.json$/;

/**
 * Lists the npm packages in `folder` with their licences, followed by each distinct licence text.
 * @throws Error if a package neither names a licence nor has the text of one
 */
export function collectLicences(folder: string): string {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(({ parentPath, name }) => relative(folder, join(parentPath, name)).replaceAll(sep, '/'))
    .sort();
  const licences = files.filter(file => licenceFile.test(basename(file)));
  const packages = files
    .filter(file => packageManifest.test(file))
    .map(file => {
      const { name, version, license } = readManifest(join(folder, dirname(file)));
      if (typeof license === 'string') return `${name} ${version}: ${license}`;
      const text = licences.find(licence => dirname(licence) === dirname(file));
      if (text === undefined) throw new Error(`${name} ${version} has no licence; it cannot ship`);
      return `${name} ${version}: see ${text}`;
    });
  const byText = Map.groupBy(licences, file => readFileSync(join(folder, file), 'utf8').trim());
  const texts = Array.from(byText, ([text, paths]) => `${paths.join('\n')}\n\n${text}`);
  return `${[[...new Set(packages)].join('\n'), ...texts].join(`\n\n${'='.repeat(80)}\n`)}\n`;
}
