/**
 * `node tools/log-server-licences.ts`: writes distribution/LICENSE.nats-server, with the licence
 * texts of nats-server, of Go, and of each module that nats-server is built from. Run it whenever
 * the version of nats-server changes. Needs Go.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { licenceFile, version } from './debian-log-server.ts';

const licenceName = /^(LICEN[CS]E|NOTICE|PATENTS|COPYING)(\.txt|\.md)?$/i;

function go(...args: string[]): string {
  return execFileSync('go', args, { cwd: tmpdir(), encoding: 'utf8' }).trim();
}

function download(module: string): { Dir: string; GoMod: string } {
  return JSON.parse(go('mod', 'download', '-json', module));
}

/** Parts of a module may have licences of their own, so all its folders are searched. */
function textsOf(title: string, folder: string, recursive = true): string[] {
  const files = readdirSync(folder, { recursive, encoding: 'utf8' })
    .filter(file => licenceName.test(basename(file)))
    .sort();
  if (files.length === 0) throw new Error(`${title} has no licence file in ${folder}`);
  return files.map(file => {
    const text = readFileSync(join(folder, file), 'utf8')
      .replace(/[ \t\r]+$/gm, '')
      .trimEnd();
    return `==== ${title}: ${file} ====\n\n${text}\n`;
  });
}

const server = download(`github.com/nats-io/nats-server/v2@v${version}`);
const modules = readFileSync(server.GoMod, 'utf8').matchAll(/^\t(\S+) (v\S+)/gm);
const texts = [
  `nats-server ${version} and the code that is compiled into it are under these licences.\n`,
  ...textsOf('github.com/nats-io/nats-server', server.Dir),
  ...textsOf('Go', go('env', 'GOROOT'), false),
  ...Array.from(modules, ([, path, tag]) => textsOf(path, download(`${path}@${tag}`).Dir)).flat(),
];
writeFileSync(licenceFile, texts.join('\n'));
