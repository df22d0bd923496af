/**
 * Scans a stopped broker's data without changing it. Records damage and continues past it where
 * possible.
 */

import { EngineError } from '@godwit/storage';
import { checkSuperblock } from '../data-directory.ts';
import type { Disk } from '../disk/disk.ts';
import { diskFailure } from '../disk/disk-failure.ts';
import { defaultLocalLimits } from '../local-limits.ts';
import { decodeSegmentHeader, SEGMENT_HEADER_BYTES } from '../log/log-format.ts';
import { listLogs, segmentName } from '../log/segment-files.ts';
import { type FoundRecord, measureSegment, recordsIn } from '../log/segment-scan.ts';

/** A damaged spot in the stored data. */
export interface DataProblem {
  readonly file: string;
  /** Byte offset in the file. */
  readonly offset: number;
  readonly what: string;
}

/** A file of a log. */
export interface ScannedSegment {
  readonly file: string;
  /** Bytes of the file. */
  readonly size: number;
  /** Bytes written to the file; the rest is preallocated. */
  readonly bytes: number;
  readonly records: number;
}

/** The result of scanning a data directory. */
export interface ScannedData {
  /** The segments of each log, by log name. */
  readonly segments: ReadonlyMap<string, readonly ScannedSegment[]>;
  readonly problems: readonly DataProblem[];
}

/** Called for each intact record, valid during the call. `bodyAddress` is unique within its log. */
export type OnRecord = (log: string, record: FoundRecord, bodyAddress: number) => void;

/**
 * Scans the directory while holding its lock. Damage is part of the result. Rejects with
 * `EngineError` only if the directory is in use, has an unknown format, or the disk fails.
 */
export async function scanData(disk: Disk, onRecord: OnRecord): Promise<ScannedData> {
  const unlock = await disk.lock();
  try {
    const problems: DataProblem[] = [];
    await checkSuperblock(disk).catch(error => {
      if (error instanceof EngineError && error.code === 'corrupt') {
        problems.push({ file: 'godwit.json', offset: 0, what: error.message });
      } else {
        throw error;
      }
    });
    const segments = new Map<string, ScannedSegment[]>();
    const scan = new LogScan(disk, problems, onRecord);
    for (const [log, numbers] of await listLogs(disk)) {
      segments.set(log, await scan.run(log, numbers));
    }
    return { segments, problems };
  } catch (error) {
    throw diskFailure(error);
  } finally {
    unlock();
  }
}

/** A segment file and its decoded header. */
interface FileHead {
  readonly log: string;
  readonly number: number;
  readonly header: ReturnType<typeof decodeSegmentHeader>;
}

class LogScan {
  readonly #disk: Disk;
  readonly #problems: DataProblem[];
  readonly #onRecord: OnRecord;
  /** One buffer serves all files, which keeps the peak memory at one segment. */
  #space = Buffer.allocUnsafeSlow(defaultLocalLimits.segmentBytes);

  constructor(disk: Disk, problems: DataProblem[], onRecord: OnRecord) {
    this.#disk = disk;
    this.#problems = problems;
    this.#onRecord = onRecord;
  }

  async run(log: string, numbers: readonly number[]): Promise<ScannedSegment[]> {
    const found: ScannedSegment[] = [];
    const heads: FileHead[] = [];
    for (const number of numbers) {
      const header = decodeSegmentHeader(await this.#load(log, number, SEGMENT_HEADER_BYTES));
      heads.push({ log, number, header });
    }
    for (const [index, head] of heads.entries()) {
      found.push(this.#scan(head, await this.#load(log, head.number), heads.at(index + 1)));
    }
    return found;
  }

  /** Reads the first `bytes` of a file, by default all. The next call overwrites the result. */
  async #load(log: string, number: number, bytes?: number): Promise<Buffer> {
    const file = await this.#disk.open(segmentName(log, number), false);
    try {
      const size = bytes ?? (await file.size());
      if (size > this.#space.length) this.#space = Buffer.allocUnsafeSlow(size);
      return this.#space.subarray(0, await file.read(this.#space.subarray(0, size), 0));
    } finally {
      await file.close();
    }
  }

  #scan({ log, number, header }: FileHead, content: Buffer, next?: FileHead): ScannedSegment {
    const file = segmentName(log, number);
    const size = content.length;
    if (header === null) {
      const unused = content.subarray(SEGMENT_HEADER_BYTES).every(byte => byte === 0);
      if (!unused) this.#note(file, 0, 'no header of a segment');
      return { file, size, bytes: 0, records: 0 };
    }
    const expectedEnd = next?.header?.previousEnd ?? null;
    const { end, damaged } = measureSegment(content, header.salt, expectedEnd);
    if (damaged) this.#note(file, end, 'no good record where one was written');
    if (next?.header && next.number !== number + 1) {
      this.#note(segmentName(log, number + 1), 0, 'it is missing');
    } else if (next?.header && !damaged && next.header.base !== header.base + end) {
      this.#note(segmentName(log, next.number), 0, 'it does not follow the file before');
    }
    let records = 0;
    for (const record of recordsIn(content, header.salt, SEGMENT_HEADER_BYTES, end)) {
      records += 1;
      this.#onRecord(log, record, header.base + record.bodyAt);
    }
    return { file, size, bytes: end, records };
  }

  #note(file: string, offset: number, what: string): void {
    this.#problems.push({ file, offset, what });
  }
}
