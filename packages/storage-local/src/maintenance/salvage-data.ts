/** Rebuilds the logs of a damaged data directory from all records whose checksums are right. */
import { open, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { EngineError } from '@godwit/storage';
import { checkSuperblock, DataDirectory, STREAMS_FORMAT } from '../data-directory.ts';
import { NodeDisk } from '../disk/node-disk.ts';
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
  nextRecordMark,
  RECORD_HEADER_BYTES,
  recordBodyAt,
  recordHeaderAt,
  SEGMENT_HEADER_BYTES,
  sealRecord,
} from '../log/log-format.ts';
import { LogName, listLogs, segmentName } from '../log/segment-files.ts';
import type { DataProblem } from './scan-data.ts';

const saltAt = 24;
const blockBytes = 4096;

/**
 * Fills the new folder `target`, and leaves `source` unchanged.
 * @param sizes the sizes that files are known to have had, by name
 * @returns the places that are lost
 */
export async function salvageData(
  source: NodeDisk,
  target: string,
  sizes: ReadonlyMap<string, number> = new Map(),
): Promise<DataProblem[]> {
  const unlock = await source.lock();
  try {
    const format = await checkSuperblock(source).catch(error => {
      // A superblock that is damaged or unreadable holds nothing but the format.
      if (error instanceof EngineError && error.code === 'version') throw error;
      return null;
    });
    const data = await DataDirectory.open(await NodeDisk.open(target));
    await data.useFormat(format ?? STREAMS_FORMAT).finally(() => data.close());
    const logs = await listLogs(source);
    // A broker creates both logs when it first starts.
    const absent = Object.values(LogName).filter(log => logs.size > 0 && !logs.has(log));
    const losses: DataProblem[][] = [
      absent.map(log => ({ file: `${log}-*.log`, offset: 0, what: 'all files are missing' })),
    ];
    for (const [log, numbers] of logs)
      losses.push(await salvageLog(source.name, target, log, numbers));
    const lost = losses.flat();
    for (const [file, size] of sizes) {
      const { size: offset } = await stat(join(source.name, file)).catch(() => ({ size: 0 }));
      if (offset >= size || lost.some(loss => loss.file === file)) continue;
      lost.push({ file, offset, what: `${size - offset} bytes are missing` });
    }
    return lost;
  } finally {
    unlock();
  }
}

async function salvageLog(
  source: string,
  target: string,
  log: string,
  numbers: readonly number[],
): Promise<DataProblem[]> {
  const losses: DataProblem[] = [];
  const next = { number: 1, base: 0, previousEnd: 0 };
  let previous: { file: string; end: number } | null = null;
  for (let number = numbers[0]; number <= numbers.at(-1)!; number += 1) {
    const file = segmentName(log, number);
    if (!numbers.includes(number)) {
      losses.push({ file, offset: 0, what: 'the file is missing' });
      previous = null;
      continue;
    }
    const bytes = await readAround(join(source, file)).catch((error: NodeJS.ErrnoException) => {
      losses.push({ file, offset: 0, what: `the file cannot be read (${error.code})` });
      return Buffer.alloc(0);
    });
    const header = decodeSegmentHeader(bytes);
    if (header !== null && previous !== null && previous.end < header.previousEnd) {
      losses.push({
        file: previous.file,
        offset: previous.end,
        what: 'the end of the file is missing',
      });
    }
    // The salt may have survived in a damaged header.
    const salt = bytes.length < SEGMENT_HEADER_BYTES ? 0 : bytes.readUInt32LE(saltAt);
    const { records, end } = goodRecords(bytes, salt, (offset, length) =>
      losses.push({ file, offset, what: `${length} bytes are unreadable` }),
    );
    previous = { file, end };
    if (header === null && records.length === 0) continue;
    const sequence = header?.sequence ?? recordHeaderAt(records[0], 0, salt)!.sequence;
    const content = Buffer.concat([encodeSegmentHeader({ ...next, sequence, salt }), ...records]);
    await writeFile(join(target, segmentName(log, next.number)), content, { mode: 0o600 });
    next.number += 1;
    next.base += content.length;
    next.previousEnd = content.length;
  }
  return losses;
}

/** Reads a file. Blocks that the disk cannot read are left as filler, which counts as damage. */
async function readAround(path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error;
  }
  await using file = await open(path);
  const bytes = Buffer.alloc((await file.stat()).size, 0xff);
  for (let at = 0; at < bytes.length; at += blockBytes) {
    await file.read(bytes, at, Math.min(blockBytes, bytes.length - at), at).catch(() => {});
  }
  return bytes;
}

/** Finds the whole records of a segment, and reseals them for a new place. */
function goodRecords(
  bytes: Buffer,
  salt: number,
  onLoss: (offset: number, length: number) => void,
): { records: Buffer[]; end: number } {
  const records: Buffer[] = [];
  let end = SEGMENT_HEADER_BYTES;
  for (let at = end; at >= 0; at = nextRecordMark(bytes, Math.max(at + 1, end))) {
    const header = recordHeaderAt(bytes, at, salt);
    if (header === null || recordBodyAt(bytes, at, header) === null) continue;
    if (at > end) onLoss(end, at - end);
    end = at + RECORD_HEADER_BYTES + header.bodyBytes;
    const record = bytes.subarray(at, end);
    sealRecord(record, header.sequence, header.count, SEGMENT_HEADER_BYTES, salt);
    records.push(record);
  }
  const rest = bytes.subarray(end);
  const lost = rest.equals(Buffer.alloc(rest.length))
    ? 0
    : rest.findLastIndex(byte => byte !== 0) + 1;
  if (lost > 0) onLoss(end, lost);
  return { records, end: end + lost };
}
