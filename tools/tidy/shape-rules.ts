/**
 * Rules for file names, file length and header comments. The formatter checks line length, and the
 * linter checks function length.
 */
import type { SourceFile } from './source-file.ts';
import type { Tree } from './tree.ts';

const FILE_LINES_MAX = 600;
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
