/** The path of the conformance page. When run as a program, this module writes the page. */
import { writeFileSync } from 'node:fs';
import { matrixPage } from './matrix.ts';

export const matrixFile: URL = new URL(
  '../../../../docs/reference/conformance.md',
  import.meta.url,
);

if (import.meta.main) writeFileSync(matrixFile, matrixPage());
