/** Copies a data directory, even while its broker runs. It never writes to the source. */

import { fstatSync } from 'node:fs';
import { link, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { NodeDisk } from '../disk/node-disk.ts';
import { FileList } from '../log/file-list.ts';
import { decodeSegmentHeader } from '../log/log-format.ts';
import { damage, isUnused, measureSegment } from '../log/segment-scan.ts';
import { DataSnapshot, headerOf, readAt, type SnapshotFile } from './data-snapshot.ts';

export interface CopiedData {
  copiedBytes: number;
  /** Bytes in files that are hard links into the earlier copy. */
  linkedBytes: number;
}

/**
 * @param earlier an earlier copy, whose unchanged files are linked instead of copied
 * @param parts data directories to copy as of the same moment, relative to `source`
 */
export async function copyData(
  source: string,
  target: string,
  earlier?: string,
  parts: readonly string[] = ['.'],
): Promise<CopiedData> {
  const result = { copiedBytes: 0, linkedBytes: 0 };
  const write = (name: string, bytes: Buffer): Promise<void> =>
    writeFile(join(target, name), bytes, { mode: 0o600, flush: true });
  for (const part of parts) await mkdir(join(target, part), { recursive: true, mode: 0o700 });
  const snapshot = new DataSnapshot(source, parts);
  try {
    const lists = await Promise.all(parts.map(part => listOf(join(source, part))));
    snapshot.take();
    for (const [i, part] of parts.entries())
      await copyList(lists[i], join(source, part), join(target, part));
    for (const [name, file] of snapshot.files) {
      if (earlier !== undefined && (await tryLink(file, join(earlier, name), join(target, name)))) {
        result.linkedBytes += file.end;
        continue;
      }
      // A read that overlaps a write can look like damage, so only a second failure counts.
      let bytes = contentOf(file);
      if (typeof bytes === 'number') bytes = contentOf(file);
      if (typeof bytes === 'number')
        throw damage(source, name, bytes, 'the data there is unreadable; see godwit store repair');
      if (bytes.length > 0) await write(name, bytes);
      result.copiedBytes += bytes.length;
    }
  } finally {
    snapshot.close();
  }
  for (const name of parts.map(part => join(part, 'godwit.json'))) {
    await write(name, await readFile(join(source, name)));
  }
  return result;
}

function listOf(folder: string): Promise<FileList> {
  return new FileList(NodeDisk.readOnly(folder)).load();
}

/** The copy must have each file that was listed both before and after the snapshot. */
async function copyList(before: FileList, source: string, target: string): Promise<void> {
  const after = await listOf(source);
  const copy = new FileList(await NodeDisk.open(target));
  for (const [name, file] of before.files)
    if (after.find(name, file.salt)) copy.files.set(name, file);
  if (copy.files.size > 0) await copy.save();
}

/** The file's bytes at the time of the snapshot, or the offset of their first damage. */
function contentOf({ fd, header, end, isSealed }: SnapshotFile): Buffer | number {
  const bytes = readAt(fd, 0, isSealed ? end : fstatSync(fd).size);
  if (header === null) {
    const wasUnused = headerOf(fd) !== null || isUnused(bytes);
    return wasUnused ? Buffer.alloc(0) : 0;
  }
  const found = measureSegment(bytes, header.salt, isSealed ? end : null);
  return found.damaged && found.end <= end
    ? found.end
    : bytes.subarray(0, Math.min(end, found.end));
}

/** Links an earlier copy of a sealed file if it is whole. After any failure the caller copies. */
async function tryLink(
  { header, end, isSealed }: SnapshotFile,
  from: string,
  to: string,
): Promise<boolean> {
  if (!isSealed) return false;
  try {
    const bytes = await readFile(from);
    if (!isDeepStrictEqual(decodeSegmentHeader(bytes), header)) return false;
    if (measureSegment(bytes, header!.salt, end).damaged) return false;
    await link(from, to);
    return true;
  } catch {
    return false;
  }
}
