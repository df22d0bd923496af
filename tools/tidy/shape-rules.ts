/**
 * Rules for file names, file length, folder size and header comments. The formatter checks line length, and the
 * linter checks function length.
 */
import { dirname } from 'node:path/posix';
import type { SourceFile } from './source-file.ts';
import type { Tree } from './tree.ts';

const FILE_LINES_MAX = 600;
const FOLDER_FILES_MAX = 28;
const FILE_NAME = /^[a-z0-9]+(-[a-z0-9]+)*(\.[a-z0-9-]+)*$/;
const EMPTY_NAMES = /^(utils?|common|helpers?|core|lib|misc|shared)$/;

/** Files stay short enough to be read in one sitting; declarations that are kept are generated. */
export function fileLength(file: SourceFile): string[] {
  if (file.path.endsWith('.d.ts')) return [];
  const lines = file.text.split('\n').length - 1;
  if (lines <= FILE_LINES_MAX) return [];
  return [`${file.path}: ${lines} lines, at most ${FILE_LINES_MAX}; split it by what it owns`];
}

/** Whether a file contains only named re-exports. */
function isIndex({ code }: SourceFile): boolean {
  return code.replace(/\bexport (type )?\{[^}]*\}( from *)?;/g, '').trim() === '';
}

/** Every source file that is not a test or a mere index starts by saying what it owns. */
export function fileHead(file: SourceFile): string[] {
  if (file.isTest || file.packageName === undefined) return [];
  const comment = file.comments[0];
  if (comment !== undefined && file.text.slice(0, comment.start).trim() === '') return [];
  if (isIndex(file)) return [];
  return [`${file.path}:1: say at the head, in one to five sentences, what the file owns`];
}

/** Source files are in kebab-case, and no folder has a vague name such as `utils`. */
export function pathNames(tree: Tree): string[] {
  return [...tree.keys()].flatMap(path => {
    const folders = path.split('/');
    const file = folders.pop() ?? '';
    const empty = folders.find(folder => EMPTY_NAMES.test(folder));
    const isSource = /\.(tsx?|js|mjs)$/.test(file);
    return [
      ...(isSource && !FILE_NAME.test(file) ? [`${path}: name it in kebab-case`] : []),
      ...(empty === undefined ? [] : [`${path}: name '${empty}' after what it holds`]),
    ];
  });
}

/** A folder of source files stays small enough to be taken in at a glance. Tests do not count. */
export function folderSize(tree: Tree): string[] {
  const sources = [...tree.keys()].filter(path => /(?<!\.test|\.d)\.(tsx?|js|mjs)$/.test(path));
  return [...Map.groupBy(sources, path => dirname(path))]
    .filter(([, files]) => files.length > FOLDER_FILES_MAX)
    .map(
      ([folder, { length }]) =>
        `${folder}: ${length} files, at most ${FOLDER_FILES_MAX}; sort them into folders`,
    );
}
