/** A node's own problems, each with the step that an operator should take. */
import type { Log } from '../../log/log.ts';

export interface Problem {
  /** What is wrong. */
  readonly message: string;
  /** What to do about it. */
  readonly nextStep: string;
}

/** The next step for each source of an alarm. */
const nextSteps = {
  certificates: 'correct the files of cluster.ca, cluster.cert and cluster.key',
  certificateExpiry:
    'replace the certificate; a machine renews its own unless its log names an error',
  authorityExpiry: 'add a new authority to cluster.ca on all nodes, and then its certificates',
  clock: 'turn on time synchronization on all machines',
  copy: "check that node's disk and its free space, and read its log",
  data: 'finish "godwit cluster adopt", or run it on a backup or on the copies of the nodes',
  drain: 'run "godwit ctl undrain --node NAME" when the maintenance is over',
  folders: "check that node's disk and its free space, and read its log",
  homes: 'remove the cause, or change cluster.homes on all nodes',
  link: 'start that node; if it is running, open the port of its cluster.link',
  machines: 'remove the cause, or fix the number with "godwit cluster homes"',
  members: 'remove the old log server as a user of the account $SYS',
  ports: 'solve the other problems; the ports open by themselves',
  quorum:
    'start the log servers that are down; if their machines are lost, see "godwit cluster recover"',
  replicas: 'start all log servers; if the damage returns, replace the disk',
  routing: 'correct the listener or the authenticator that the message names',
  servers: "correct the log server's settings or free its disk, and restart it",
  term: "check that node's disk and read its log; SIGHUP ends this alarm",
} as const;

export type AlarmSource = keyof typeof nextSteps;

/** A node's current problems by source. Each is logged when it begins and when it ends. */
export class NodeAlarms {
  readonly #log: Log;
  readonly #label: string;
  readonly #bySource = new Map<AlarmSource, string>();

  /** @param label put before each message */
  constructor(log: Log, label = '') {
    this.#label = label;
    this.#log = log;
  }

  get all(): readonly Problem[] {
    return Array.from(this.#bySource, ([source, message]) => ({
      message,
      nextStep: nextSteps[source],
    }));
  }

  /** @param message null ends the alarm */
  set(source: AlarmSource, message: string | null): void {
    const before = this.#bySource.get(source);
    if (message === null) this.#bySource.delete(source);
    else this.#bySource.set(source, this.#label + message);
    if (before === undefined && message !== null) this.#log.warn(this.#label + message);
    if (before !== undefined && message === null) this.#log.info('alarm ended', { alarm: before });
  }
}
