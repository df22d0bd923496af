/** Commands and steps for the parts of the trial. Each part runs in the shell that `bootGuest` returns. */
import { doesNotMatch, equal } from 'node:assert/strict';
import { systemClock } from '@godwit/runtime';
import { eventually } from '@godwit/testkit';
import { Host } from '../../support/platforms/host.ts';

/** A deadline only catches a hang, and an emulated machine is slow. */
export const patienceMs = 3_600_000;

class Desk extends Host {
  protected command(script: string): [string, string[]] {
    return ['sh', ['-ec', script]];
  }

  /** Repeats a command rarely, because each attempt takes processor time from the guest. */
  override async until(command: string): Promise<void> {
    await eventually(() => this.run(`${command} || { sleep 10; false; }`), patienceMs);
  }
}

export const desk: Host = new Desk();

/** Runs the steps in order, and ends the process. If one fails, prints the output of `diagnosis`. */
export async function runSteps(
  steps: Record<string, () => Promise<unknown>>,
  diagnosis: string,
): Promise<never> {
  try {
    for (const [title, step] of Object.entries(steps)) {
      const startMs = systemClock.monotonicMs();
      const result = await step();
      const seconds = Math.round((systemClock.monotonicMs() - startMs) / 1000);
      console.log(`ok: ${title} (${seconds} s)`, result ?? '');
    }
    doesNotMatch(await desk.run('guest dmesg'), /oom-kill/);
  } catch (error) {
    console.log(await desk.run(diagnosis).catch(String), error);
    process.exitCode = 1;
  }
  process.exit();
}

export function get(resource: string, path: string): Promise<string> {
  return desk.run(`kubectl get ${resource} -o 'jsonpath={${path}}'`);
}

/** Waits until all pods of a release are current and ready. No container may have been restarted. */
export async function rolledOut(release: string): Promise<void> {
  await desk.until(`kubectl rollout status statefulset/${release} --timeout 1m`);
  await desk.until('kubectl wait pods --all --for condition=Ready');
  equal((await get('pods', '..restartCount')).replace(/[0 ]/g, ''), '', 'a container has ended');
}
