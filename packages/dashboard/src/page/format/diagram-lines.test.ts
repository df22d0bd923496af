import { deepEqual, equal } from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { diagramLines } from './diagram-lines.ts';

test('each arrow becomes a line with the labels of its two ends', () => {
  const flowchart = `flowchart LR
  P([Publisher]) -- TLS --> D["Door<br>on its<br>own thread"]
  subgraph process [One process]
    D <--> broker
  end
  broker -.->|"jobs/#"| Q[("Work queue")]`;
  deepEqual(diagramLines(flowchart), [
    'Publisher ── TLS ─▶ Door: on its own thread',
    'Door: on its own thread ◀─▶ broker',
    'broker ── jobs/# ─▶ Work queue',
  ]);
});

test('no diagram of the manual loses an arrow', () => {
  const docs = join(import.meta.dirname, '../../../../../docs');
  for (const page of globSync('**/*.md', { cwd: docs })) {
    const text = readFileSync(join(docs, page), 'utf8');
    for (const [, flowchart] of text.matchAll(/^```mermaid(.*?)^```/gms))
      equal(diagramLines(flowchart).length, flowchart.match(/->/g)?.length, page);
  }
});
