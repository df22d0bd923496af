/** Rebuilds the logs of a damaged data directory from all records whose checksums are right. */
import { readFile, writeFile } from 'node:fs/promises';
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
import { listLogs, segmentName } from '../log/segment-files.ts';
import type { DataProblem } from './scan-data.ts';

const saltAt = 24;

/** Fills the new folder `target`, and leaves `source` unchanged. @returns the places that are lost */
export async function salvageData(source: NodeDisk, target: string): Promise<DataProblem[]> {
  const unlock = await source.lock();
  try {
    const format = await checkSuperblock(source).catch(error => {
      if (error instanceof EngineError && error.code === 'corrupt') return null;
      throw error;
    });
    const data = await DataDirectory.open(await NodeDisk.open(target));
    await data.useFormat(format ?? STREAMS_FORMAT).finally(() => data.close());
    const losses: DataProblem[][] = [];
    for (const [log, numbers] of await listLogs(source))
      losses.push(await salvageLog(source.name, target, log, numbers));
    return losses.flat();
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
    const bytes = await readFile(join(source, file));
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
