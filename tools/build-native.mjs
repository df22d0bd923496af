/**
 * Compiles `packages/transport-linux/native` for this machine, with the C compiler that is
 * there (`npm run build:native`). Like `ensure.mjs`, which calls it, it is plain JavaScript for any
 * Node.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, renameSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const folder = join(root, 'packages/transport-linux/native');

/** Node ships its headers. The parts that we use are the same in all versions. */
const headers = [
  join(root, 'node_modules', `node-linux-${process.arch}`, 'include/node'),
  join(dirname(process.execPath), '../include/node'),
  '/usr/include/node',
];

const flags = ['-std=gnu11', '-O2', '-fPIC', '-shared', '-fvisibility=hidden'];
const warnings = ['-Wall', '-Wextra', '-Werror'];

/** TLS is an add-on of its own, so that TCP still loads in a Node that lacks a symbol of OpenSSL. */
const addOns = [
  { prefix: '', files: ['epoll.c'], linking: [] },
  {
    prefix: 'tls-',
    files: ['tls.c', 'tls-credentials.c', 'tls-credentials.h'],
    // A missing symbol fails the load, not a later call. OpenSSL keeps pointers into the code.
    linking: ['-Wl,-z,now,-z,nodelete'],
  },
];

/**
 * Compiles, unless that is done, or there is nothing for this system.
 *
 * @param {string} into the folder for the compiled files
 * @param {string[]} options further options of the compiler
 * @param {{ arch: string, compiler: string }} machine another processor, and its cross compiler
 * @returns {string | null} why it could not be; null when all is well
 */
export function buildNative(
  into = folder,
  options = ['-s'],
  { arch, compiler } = { arch: process.arch, compiler: 'gcc' },
) {
  if (process.platform !== 'linux') return null;
  for (const { prefix, files, linking } of addOns) {
    const target = join(into, `${prefix}${process.platform}-${arch}.node`);
    const fault = compile(
      files.map(file => join(folder, file)),
      target,
      [...options, ...linking],
      compiler,
    );
    if (fault !== null) return fault;
  }
  return null;
}

/**
 * @param {string[]} files
 * @param {string} target
 * @param {string[]} options
 * @param {string} compiler
 */
function compile(files, target, options, compiler) {
  const builtMs = existsSync(target) ? statSync(target).mtimeMs : -1;
  if (files.every(file => statSync(file).mtimeMs <= builtMs)) return null;
  const sources = files.filter(file => file.endsWith('.c'));
  const include = headers.find(path => existsSync(join(path, 'node_api.h')));
  if (include === undefined) return 'there are no headers of Node';
  const made = `${target}.${process.pid}`;
  const args = [...flags, ...warnings, ...options, '-I', include, ...sources, '-o', made];
  const { status, error, stderr } = spawnSync(compiler, args, { encoding: 'utf8' });
  if (status !== 0) return error?.message ?? stderr;
  // A process that has the old file loaded keeps it.
  renameSync(made, target);
  return null;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const [into, ...options] = process.argv.slice(2);
  const fault = into === undefined ? buildNative() : buildNative(into, options);
  if (fault !== null) {
    process.stderr.write(`Could not compile the native sockets: ${fault}\n`);
    process.exit(1);
  }
}
