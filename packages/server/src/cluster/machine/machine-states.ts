/**
 * The states that a machine can be in, and what each command does in each state. A refusal names
 * the commands that lead on; `machine-states.test.ts` follows them.
 */
import { ClusterRefusal } from '../membership/node-context.ts';
import type { Member, Members } from './members.ts';

export type MachineState =
  /** The data directory belongs to no cluster. */
  | 'new'
  /** The data directory is empty, but the machine's cluster exists. */
  | 'emptied'
  /** The cluster has admitted the machine, or the machine waits for the first three to meet. */
  | 'joining'
  | 'member'
  /** The machine's logs are moving to the other machines. */
  | 'leaving'
  /** The cluster no longer lists the machine. */
  | 'left'
  /** The data directory is a copy of that of a machine which is running. */
  | 'clone'
  /** The machine has another address or name than it joined with. */
  | 'moved'
  /** `recover` has begun, and has not finished. */
  | 'recovering';

export type MachineCommand = 'init' | 'join' | 'leave' | 'remove' | 'serve' | 'reset' | 'recover';

/** `found` starts a new cluster. `run` starts the node as it is. `done`: nothing remains to do. */
export type MachineAction = Exclude<MachineCommand, 'init' | 'serve'> | 'found' | 'run' | 'done';

export interface MachineFacts {
  readonly state: MachineState;
  readonly dataDir: string;
  /** The machine as it joined, and the newest list. Absent if the data directory has no list. */
  readonly joined?: { readonly own: Member; readonly members: Members } | undefined;
  /** Whether a node runs on this data directory. */
  readonly isRunning: boolean;
  /** Whether the configuration has a `[cluster]`. */
  readonly isConfigured: boolean;
  /** Whether the configuration names another address or name than the machine joined with. */
  readonly isReconfigured: boolean;
}

/** What the command line says. */
export interface MachineRequest {
  /** Ends each advised command, such as ` -c FILE`; empty for the usual configuration. */
  readonly configOption: string;
  /** Containers pass `--keep-config`, and run the same command at each start. */
  readonly keepsConfig?: boolean | undefined;
  /** The value of `--replace`. */
  readonly replaces?: string | undefined;
  /** Whether the token names another authority than the data directory has. */
  readonly isForeignToken?: boolean | undefined;
}

type Situation = MachineFacts & MachineRequest;
/** Returns the action, or throws a refusal. */
type Rule = (situation: Situation) => MachineAction;

const listed = {
  init: 'run',
  join: unlessForeign('run'),
  leave: 'leave',
  remove: 'remove',
  serve: 'run',
  reset: 'reset',
  recover: 'recover',
} as const;

const table: Readonly<Record<MachineState, Record<MachineCommand, MachineAction | Rule>>> = {
  new: { ...all(refuseNew), init: 'found', join: 'join', reset: 'reset' },
  emptied: { ...all(refuseEmptied), init: 'join', join: 'join', reset: 'reset' },
  joining: listed,
  member: listed,
  leaving: listed,
  left: {
    ...all(refuseLeft),
    init: unlessAutomatic('found'),
    join: unlessAutomatic('join'),
    leave: 'done',
    reset: 'reset',
  },
  clone: { ...all(refuseClone), reset: 'reset' },
  moved: {
    ...all(refuseMoved),
    join: rejoin,
    remove: 'remove',
    reset: 'reset',
    recover: 'recover',
  },
  recovering: { ...all(refuseRecovering), reset: 'reset', recover: 'recover' },
};

/** @throws ClusterRefusal if the command must not run in the machine's state */
export function actionOf(
  command: MachineCommand,
  facts: MachineFacts,
  request: MachineRequest,
): MachineAction {
  const rule = table[facts.state][command];
  return typeof rule === 'string' ? rule : rule({ ...facts, ...request });
}

function all(rule: Rule): Record<MachineCommand, Rule> {
  return {
    init: rule,
    join: rule,
    leave: rule,
    remove: rule,
    serve: rule,
    reset: rule,
    recover: rule,
  };
}

function command({ configOption }: Situation, words: string): string {
  return `"godwit cluster ${words}${configOption}"`;
}

function unlessForeign(action: MachineAction): Rule {
  return it => {
    if (!it.isForeignToken) return action;
    throw new ClusterRefusal(
      `${it.dataDir} belongs to another cluster than the token does; to forget that cluster, run ` +
        `${command(it, 'reset')}, and then ${command(it, 'join TOKEN')}`,
    );
  };
}

/** The restart of a container must not undo the removal of its machine. */
function unlessAutomatic(action: MachineAction): Rule {
  return it => (it.keepsConfig ? refuseLeft(it) : action);
}

/** Joining deletes the old logs, so it needs `--replace`: a DNS name may be wrong for a moment. */
function rejoin(it: Situation): MachineAction {
  if (it.replaces !== it.joined!.own.name && !it.isForeignToken) refuseMoved(it);
  return unlessForeign('join')(it);
}

function refuseNew(it: Situation): never {
  throw new ClusterRefusal(
    `${it.dataDir} is not part of a cluster; run ${command(it, 'join TOKEN')} to join one, also ` +
      `after this machine has lost its data, or ${command(it, it.isConfigured ? 'init --keep-config' : 'init')} to start a new, empty one. With ` +
      'log servers of your own, set cluster.servers',
  );
}

function refuseEmptied(it: Situation): never {
  throw new ClusterRefusal(
    `${it.dataDir} has lost its data; ${command(it, 'join TOKEN')} brings this machine back`,
  );
}

function refuseLeft(it: Situation): never {
  throw new ClusterRefusal(
    `this machine has left its cluster; to join again, run ${command(it, 'reset')}, and then ` +
      command(it, 'join TOKEN'),
  );
}

function refuseClone(it: Situation): never {
  const { name, link } = it.joined!.own;
  throw new ClusterRefusal(
    `${it.dataDir} is a clone: machine ${name} is running at ${link} on another data directory. ` +
      `To make this a machine of its own, run ${command(it, 'reset')}, and then ` +
      command(it, 'join TOKEN'),
  );
}

function refuseMoved(it: Situation): never {
  const { name, link } = it.joined!.own;
  const fault = it.isReconfigured
    ? 'cluster.node or cluster.link has changed since'
    : 'that is not an address of this machine now';
  const join = `join TOKEN --replace ${name}${it.isReconfigured ? ' --keep-config' : ''}`;
  throw new ClusterRefusal(
    `this machine joined as ${name} at ${link}, but ${fault}. Undo that change, or run ` +
      `${command(it, join)} here to keep it; a token comes from ${command(it, 'token')}. If this ` +
      `machine is only a copy of ${name}, ${command(it, 'reset')} makes it forget the cluster`,
  );
}

function refuseRecovering(it: Situation): never {
  throw new ClusterRefusal(`a recovery was interrupted; run ${command(it, 'recover')} again`);
}
