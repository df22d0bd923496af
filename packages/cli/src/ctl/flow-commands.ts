/** The commands of `godwit ctl` for flows and their dead letters. */
import type { FlowInfo } from '@godwit/admin';
import { UsageError } from '../usage-error.ts';
import { type CtlCommand, option, print, say, userInput } from './ctl-command.ts';
import { printCount, printDeadJobs, rangeOptions, replayInto } from './stream-commands.ts';
import { type Row, table } from './table.ts';

/** For each action but `replay` and `remove`: its route, and the words before its count. */
const actions = [
  ['pause', 'post /flows/{name}/pause', 'paused; messages waiting'],
  ['resume', 'post /flows/{name}/resume', 'resumed; messages waiting'],
  ['skip', 'post /flows/{name}/skip', 'messages discarded'],
  ['set-aside', 'post /flows/{name}/set-aside', 'messages made dead letters'],
  ['retry', 'post /flows/{name}/retry', 'dead letters queued again'],
  ['clear-dead', 'delete /flows/{name}/dead-letters', 'dead letters deleted'],
] as const;

// Scripts know the column of the free space as ROOM.
const room = process.stdout.isTTY ? 'free space' : 'room';
const columns = ['name', 'state', 'waiting', 'behind', 'per second', 'dead', room, 'remote'];

const act: CtlCommand['run'] = async (api, [name, action], values): Promise<void> => {
  const { json } = values;
  if (action === 'replay') return await replayInto(api, name, values);
  const params = { name };
  if (action === undefined) {
    const answer = await api.call('get /flows/{name}', { params });
    return print(json === undefined ? { ...answer, samples: undefined } : answer);
  }
  if (action === 'remove') {
    const answer = await api.call('delete /flows/{name}', { params });
    if (json !== undefined) return print(answer);
    if (answer.warning) process.stderr.write(`${answer.warning}\n`);
    return say(answer.changes ? 'stopped; its messages stay until you remove it again' : 'removed');
  }
  const found = actions.find(([word]) => word === action);
  if (found === undefined) {
    throw new UsageError(
      `there is no action '${action}'; expected ${actions.map(([word]) => word).join(', ')}, remove, replay`,
    );
  }
  const [, route, words] = found;
  const answer = await api.call(route, { params });
  return json === undefined ? say(`${words}: ${grouped(answer.count)}`) : print(answer);
};

export const flowCommands: readonly CtlCommand[] = [
  {
    usage: 'flows [decision]',
    summary: 'lists the flows; "continue" or "new" starts the flows of copied data',
    async run(api, [decision], { json }) {
      if (decision !== undefined)
        await api.call('post /flows/copy', { body: { decision: userInput(decision) } });
      const answer = await api.call('get /flows');
      if (json !== undefined) print(answer);
      else process.stdout.write(table(answer.items.map(rowOf), columns));
      for (const flow of json === undefined ? answer.items : []) {
        const { name, stuck, skippedRows, counts, advice, missingHomes } = flow;
        if (advice) process.stderr.write(`${name}: ${advice}\n`);
        if (missingHomes)
          process.stderr.write(
            `${name} has no current figures from these homes: ${missingHomes.join(', ')}\n`,
          );
        if (counts.filtered > 0 && counts.done === 0)
          process.stderr.write(
            `${name} has filtered out all its messages so far: ${grouped(counts.filtered)}\n`,
          );
        if (skippedRows)
          process.stderr.write(
            `${name} has skipped rows whose key its table had already: ${grouped(skippedRows)}\n`,
          );
        if (stuck)
          process.stderr.write(`"godwit ctl flow ${name}" shows the message that it is stuck at\n`);
      }
      if (!answer.isCopy) return;
      process.stderr.write(
        'The data was copied, restored or moved. Check where the remotes point, then run\n' +
          '  godwit ctl flows continue   if this broker replaces the original\n' +
          '  godwit ctl flows new        if the original still exists\n',
      );
    },
  },
  {
    usage: 'flow <name> [action]',
    summary:
      'shows a flow, or acts on it: pause, resume, set-aside (the message it is stuck at), skip (discards all that waits), clear-dead, replay (from a stream), remove',
    options: rangeOptions,
    run: act,
  },
  {
    usage: 'dead [flow]',
    summary: 'lists the messages that flows could not deliver, the newest first',
    options: [
      option('--limit <count>', 'items at most; 100 by default'),
      option('--queue <name>', 'the jobs that a work queue has given up instead'),
    ],
    async run(api, [flow], values) {
      const { json, limit = '100', queue } = values;
      if (queue !== undefined) return await printDeadJobs(api, String(queue), values);
      const query = { limit: userInput(limit), flow };
      const answer = await api.call('get /dead-letters', { query });
      const rows = answer.items.map(item => ({
        ...item,
        time: new Date(Number(item.atMs)).toISOString(),
        payload: String(
          item.decoded ?? (item.payloadHex ? `0x${item.payloadHex}` : item.payload),
        ).replace(/^(.{59}).{2,}$/su, '$1…'),
      }));
      if (json !== undefined) print(answer);
      else process.stdout.write(table(rows, ['time', 'flow', 'topic', 'reason', 'payload']));
    },
  },
  {
    usage: 'retry [flow]',
    summary: 'queues the dead letters of a flow again',
    options: [option('--queue <name>', 'those of a work queue instead')],
    run(api, [name], values) {
      const { queue } = values;
      if ((name === undefined) === (queue === undefined)) {
        throw new UsageError('expected either a flow or --queue <name>');
      }
      if (queue === undefined) return act(api, [name, 'retry'], values);
      return printCount(
        api.call('post /queues/{name}/retry', { params: { name: String(queue) } }),
        'dead letters queued again',
        values,
      );
    },
  },
];

function rowOf(flow: FlowInfo): Row {
  const retry = flow.retryInSeconds === null ? '' : `; next try in ${flow.retryInSeconds} s`;
  return {
    name: flow.name,
    state: flow.state,
    waiting: grouped(flow.waitingMessages),
    behind: duration(flow.behindSeconds),
    'per second': grouped(flow.perSecond),
    dead: grouped(flow.deadLetters),
    [room]: `${Math.round(flow.room * 100)}%`,
    remote: flow.error === null ? '' : flow.error + retry,
  };
}

function grouped(count: number): string {
  return count.toLocaleString('en');
}

function duration(seconds: number): string {
  if (seconds < 120) return `${seconds}s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)}min` : `${Math.floor(seconds / 3600)}h`;
}
