/** Writes what `kubectl apply` takes, from the Helm chart. Needs `helm` on the PATH. */
import { writeFileSync } from 'node:fs';
import { manifestsFile, plainManifests } from './distribution/chart.ts';

writeFileSync(manifestsFile, plainManifests());
