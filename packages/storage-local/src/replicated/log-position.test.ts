import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { OperationKind } from './file-record.ts';
import { type FileExtent, noteOperation } from './log-position.ts';

for (const [size, written, lastEnd] of [
  [4096, 100, 100],
  [60, 60, undefined],
] as const)
  test(`a file with 100 written bytes that is resized to ${size} has ${written}`, () => {
    const files = new Map<string, FileExtent>();
    const none = { name: 'log', at: 0, bytes: new Uint8Array(0) };
    noteOperation(files, { ...none, kind: OperationKind.create }, 1);
    noteOperation(files, { ...none, kind: OperationKind.write, bytes: new Uint8Array(100) }, 2);
    noteOperation(files, { ...none, kind: OperationKind.resize, at: size }, 3);
    const file = files.get('log')!;
    deepEqual([file.size, file.written, file.last?.end], [size, written, lastEnd]);
  });
