/**
 * Writes what `kubectl apply` takes, from the Helm chart. Without `helm`, it fetches that
 * with micromamba.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { condaPrograms } from '../test/support/install.ts';
import { manifestsFile, plainManifests } from './distribution/chart.ts';

const hasHelm = spawnSync('helm', ['version']).status === 0;
const helm = hasHelm ? 'helm' : join(condaPrograms('kubernetes-helm'), 'helm');
writeFileSync(manifestsFile, plainManifests(helm));
