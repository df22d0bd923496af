/** What an operator should do about each kind of problem that the status finds. */
import type { Problem } from '../membership/node-alarms.ts';

const nextSteps = {
  behind: 'wait until it has caught up; if it does not, check its disk and its network',
  copy: "wait until the copy is complete; if it takes long, read that node's log",
  data: 'if the log servers have lost their data, restore a backup or these copies',
  down: 'start it, or the machine that runs it; if it is running, open its port',
  home: 'if most log servers are down, start them; otherwise wait for the takeover',
  memory: 'give that node more memory, or spread the sessions over more homes',
  node: "solve the other problems, and read that node's log",
  replicas: 'keep all log servers running until the replicas are up to date',
  settings: 'give all nodes the same configuration and files, and reload them',
  slow: 'check the network, and the load of that machine',
  standby: 'start another node, and wait until its copy is complete',
  unchecked: 'run a node on that machine, or set cluster.monitors or cluster.trustServers',
  version: 'finish the upgrade, or the rollback, one node at a time',
} as const;

export function problem(message: string, kind: keyof typeof nextSteps): Problem {
  return { message, nextStep: nextSteps[kind] };
}
