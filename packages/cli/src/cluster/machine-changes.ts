/** `godwit cluster token`, `leave` and `remove`. They run on a machine of the cluster. */
import { say } from '../ctl/ctl-command.ts';
import { ExitCode } from '../exit-code.ts';
import { writeForBroker } from '../service-user/ownership.ts';
import { Rollback } from '../setup/rollback.ts';
import { disableUnit } from '../setup/service.ts';
import { ClusterCaller } from './follow-change.ts';
import { findPlace, type PlaceFlags } from './machine-place.ts';

export interface TokenFlags extends PlaceFlags {
  readonly uses: number;
  readonly minutes: number;
  readonly tokenFile?: string;
}

export function tokenTerms({ uses, minutes }: TokenFlags): { uses: number; lifetimeMs: number } {
  return { uses, lifetimeMs: minutes * 60_000 };
}

export function showToken(token: string, { uses, minutes, tokenFile }: TokenFlags): void {
  const time = minutes % 60 === 0 ? `${minutes / 60} h` : `${minutes} min`;
  const terms = `on up to ${uses} ${uses === 1 ? 'machine' : 'machines'} within ${time}`;
  if (tokenFile !== undefined) writeForBroker(tokenFile, `${token}\n`);
  const argument = tokenFile === undefined ? token : `--token-file ${tokenFile}`;
  say(`Run this ${terms}. Keep the token secret: it opens all data.`);
  say(`  godwit cluster join ${argument}`);
}

export async function newToken(flags: TokenFlags): Promise<number> {
  const caller = new ClusterCaller((await findPlace(flags)).machine);
  showToken((await caller.call('token', tokenTerms(flags))).token, flags);
  return ExitCode.success;
}

/** @param node undefined for this machine */
export async function removeMachine(
  node: string | undefined,
  flags: PlaceFlags & { readonly detach?: boolean },
): Promise<number> {
  const { machine, isService } = await findPlace(flags);
  const caller = new ClusterCaller(machine);
  const name = node ?? caller.name;
  caller.members = await caller.call('remove', { name });
  if (flags.detach) {
    say(`${name} is leaving; "godwit cluster status" lists it until it has left`);
    return ExitCode.success;
  }
  await caller.follow();
  if (isService && name === caller.name) {
    await caller.whenErased();
    disableUnit('godwit.service', new Rollback());
  }
  const names = caller.members.machines.map(one => one.name).join(', ');
  say(`${name} has left the cluster; its machines are ${names}`);
  return ExitCode.success;
}
