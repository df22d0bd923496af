/** Finds a nats-server that is new enough, or says how to get one. */
import { spawnSync } from 'node:child_process';
import { isSupportedVersion, versionMin } from '@godwit/server/cluster';

/** Returns `NATS_SERVER`, or the name of the program on the PATH. */
export function findNatsServer(): string {
  const program = process.env.NATS_SERVER || 'nats-server';
  const { stdout, error } = spawnSync(program, ['--version'], {
    encoding: 'utf8',
    timeout: 30_000,
  });
  const version = /nats-server: v(\S+)/.exec(stdout ?? '')?.[1];
  if (version !== undefined && isSupportedVersion(version)) return program;
  const found = version === undefined ? 'is not a nats-server' : `has version ${version}`;
  throw new Error(
    [
      `a cluster needs nats-server ${versionMin} or newer, but ${program} ${error ? 'was not found' : found}.`,
      'Download it from https://github.com/nats-io/nats-server/releases, or run',
      '"brew install nats-server" or "go install github.com/nats-io/nats-server/v2@latest".',
      'Then put it on the PATH, or set NATS_SERVER to its path.',
    ].join('\n'),
  );
}
