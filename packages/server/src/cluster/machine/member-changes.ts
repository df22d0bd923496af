/** The changes of the list of machines that an operator can ask for, and when they are refused. */
import { hash } from 'node:crypto';
import { spreadReplicas } from '@godwit/cluster-nats';
import { nodesMax } from '../membership/peers.ts';
import { type IssuedToken, type Member, type Members, staying } from './members.ts';

const tokensMax = 32;
const removedMax = 64;
const newToken = 'get a new one with "godwit cluster token" on a machine of the cluster';

/** Whether a machine's log server answers. */
export type IsUp = (machine: Member) => boolean;

/** The change may succeed if it is asked for again soon. */
export class NotYet extends Error {}

export function withToken(
  members: Members,
  secret: string,
  terms: Omit<IssuedToken, 'hash'>,
): Members {
  const tokens = [...members.tokens, { ...terms, hash: hash('sha256', secret) }];
  return { ...members, tokens: tokens.slice(-tokensMax) };
}

/**
 * @param mayRepeat accepts a used-up token while a machine that it admitted is still joining
 * @throws Error that says why the token admits no machine
 */
export function checkToken(
  { tokens, machines }: Members,
  secret: string,
  nowMs: number,
  mayRepeat = false,
): IssuedToken {
  const token = tokens.find(one => one.hash === hash('sha256', secret));
  if (token === undefined) throw new Error(`the cluster does not know this token; ${newToken}`);
  if (token.expiresAtMs <= nowMs) {
    throw new Error(
      `the token expired at ${new Date(token.expiresAtMs).toISOString()}; ${newToken}`,
    );
  }
  const isRepeated =
    mayRepeat && machines.some(one => one.token === token.hash && one.state === 'joining');
  if (token.usesLeft === 0 && !isRepeated) throw new Error(`the token is used up; ${newToken}`);
  return token;
}

export interface JoinRequest extends Pick<Member, 'name' | 'link' | 'server'> {
  readonly secret: string;
  /** The name of a dead machine whose place the new one takes. */
  readonly replaces?: string | undefined;
}

/**
 * Adds a machine, and counts a use of its token. A machine with the name and the address of one
 * that is down has lost its data, or its join was interrupted; it takes the place of its old self.
 */
export function admit(members: Members, request: JoinRequest, nowMs: number, isUp: IsUp): Members {
  const { name, link, server, secret } = request;
  const digest = hash('sha256', secret);
  // The answer to this machine's earlier request may have been lost.
  const isKnown = members.tokens.some(one => one.hash === digest);
  if (isKnown && members.machines.some(one => one.server === server)) return members;
  const self = members.machines.find(one => one.name === name && one.link === link);
  // An interrupted join has paid with a use of the token already.
  const tokens = members.tokens.map(one =>
    one.hash === self?.token && self.state === 'joining'
      ? { ...one, usesLeft: one.usesLeft + 1 }
      : one,
  );
  const token = checkToken({ ...members, tokens }, secret, nowMs);
  if (self !== undefined && isUp(self)) throw new NotYet(`${name} is still running at ${link}`);
  // After an interrupted replacement, the dead machine is gone already.
  const isReplaced =
    self !== undefined && members.machines.every(one => one.name !== request.replaces);
  let rest = members;
  for (const dead of new Set([self?.name, isReplaced ? undefined : request.replaces])) {
    if (dead !== undefined) rest = withoutDead(rest, dead, isUp);
  }
  const twin = rest.machines.find(one => one.name === name || one.link === link);
  if (twin !== undefined) {
    throw new Error(
      `the cluster has a machine ${twin.name} at ${twin.link}; choose another ` +
        `${twin.name === name ? '--name' : '--address'}, or add --replace ${twin.name} if it is dead`,
    );
  }
  if (rest.machines.length >= nodesMax)
    throw new Error(`a cluster has at most ${nodesMax} machines`);
  if (!rest.isFormed && rest.machines.length >= spreadReplicas) {
    throw new NotYet('the first three machines have not formed the cluster yet');
  }
  checkQuorum(members, isUp);
  return {
    ...rest,
    machines: [...rest.machines, { name, link, server, state: 'joining', token: digest }],
    tokens: tokens.map(one => (one === token ? { ...one, usesLeft: one.usesLeft - 1 } : one)),
  };
}

/** Removes a dead machine at once. One that runs is marked as leaving, and hands its logs over. */
export function retire(members: Members, name: string, isUp: IsUp): Members {
  const machine = named(members, name);
  if (!members.isFormed) return withoutDead(members, name, () => false);
  if (staying(members).filter(one => one !== machine).length < spreadReplicas) {
    const remedy = isUp(machine)
      ? 'join another machine first'
      : `run "godwit cluster join TOKEN --replace ${name}" on the machine that takes its place`;
    throw new Error(`a cluster needs three machines to survive the loss of one; ${remedy}`);
  }
  if (!isUp(machine)) return withoutDead(members, name, isUp);
  const down = members.machines.filter(one => !isUp(one));
  if (down.length > 0) {
    throw new Error(
      `without ${name} the quorum would be at risk, because ${isDownText(down)}; ` +
        'start, replace or remove what is down first',
    );
  }
  return withMachine(members, { ...machine, state: 'leaving' });
}

export function withMachine(members: Members, changed: Member): Members {
  const machines = members.machines.map(one => (one.server === changed.server ? changed : one));
  return { ...members, machines };
}

export function without(members: Members, machine: Member): Members {
  const machines = members.machines.filter(({ server }) => server !== machine.server);
  return { ...members, machines, removed: [...members.removed, machine].slice(-removedMax) };
}

function withoutDead(members: Members, name: string, isUp: IsUp): Members {
  const machine = named(members, name);
  if (!members.isFormed && machine === members.machines[0]) {
    throw new Error(
      `${name} has the only copy of the data until three machines have joined; to give up the ` +
        'cluster, run "godwit cluster reset" on each of its machines',
    );
  }
  if (isUp(machine)) {
    throw new Error(`${name} is running; join without --replace, then remove ${name}`);
  }
  checkQuorum(members, isUp);
  return without(members, machine);
}

/** Machines must not change while the log servers as a whole, or any one log, lack a majority. */
export function checkQuorum({ isFormed, machines, holders }: Members, isUp: IsUp): void {
  if (!isFormed) return;
  const voters = machines.filter(({ state }) => state !== 'joining').map(({ server }) => server);
  for (const group of [voters, ...Object.values(holders)]) {
    const down = machines.filter(one => group.includes(one.server) && !isUp(one));
    if (down.length === 0 || 2 * down.length < group.length) continue;
    throw new Error(
      `the cluster has no quorum, because ${isDownText(down)}; start one of them first. If they ` +
        'are lost for good, see "godwit cluster recover"',
    );
  }
}

function isDownText(down: readonly Member[]): string {
  return `${down.map(({ name }) => name).join(' and ')} ${down.length === 1 ? 'is' : 'are'} down`;
}

function named({ machines }: Members, name: string): Member {
  const found = machines.find(one => one.name === name);
  if (found !== undefined) return found;
  const names = machines.map(one => one.name).join(', ');
  throw new Error(`there is no machine ${JSON.stringify(name)}; expected one of ${names}`);
}
