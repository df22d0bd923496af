/** The image in Docker's own engine, by the manual's page on Docker. */
import { equal, match } from 'node:assert/strict';
import { manualBlock, password } from '../../support/platforms/host.ts';
import { Ledger } from './ledger.ts';
import { desk, runSteps } from './trial.ts';

const printed = (text: string): string => manualBlock('operate/docker.md', text);
const [, start] = printed('--name broker').split('\n');
const startSmall = start.replace('--name', '--init --memory 256m --name');
const ledger = new Ledger('192.0.2.2');

/** Stops and removes the container. @returns its exit code */
function remove(): Promise<string> {
  return desk.run(
    'docker stop broker > /dev/null; docker wait broker; docker rm broker > /dev/null',
  );
}

await runSteps(
  {
    async 'the first commands run as printed, and the container becomes healthy'() {
      await desk.run('guest systemctl start docker');
      await desk.converse(printed('--name broker'), [['first user', 'ada'], ...password]);
      await ledger.open();
      await ledger.during(() => desk.until('docker ps | grep "(healthy)"'));
      equal(await remove(), '0\n');
    },
    async 'with --init, a stop right after the start needs no kill'() {
      await desk.run(startSmall);
      match(await remove(), /^(0|143)\n/);
    },
    async 'with --memory, the broker refuses messages before the kernel kills it'() {
      await desk.run(startSmall);
      await ledger.fillMemory();
    },
    async 'with --init, a reload reaches the broker'() {
      await desk.run(printed('kill -HUP'));
      await desk.until('docker logs broker 2>&1 | grep "configuration was read again"');
    },
    async 'no acknowledged message is lost in a kill'() {
      await desk.run('docker kill broker; docker start broker');
      return ledger.check();
    },
    'the broker stops cleanly': async () => equal(await remove(), '0\n'),
  },
  'docker ps --all; docker logs broker',
);
