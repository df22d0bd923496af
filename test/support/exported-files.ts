/** Lists the files that a manifest's `exports`, or a part of it, names under any condition. */

export function exportedFiles(target: string | object): string[] {
  return typeof target === 'string' ? [target] : Object.values(target).flatMap(exportedFiles);
}
