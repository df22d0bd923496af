/** The routes that streams and work queues have in common: show, store and remove one. */
import type { Broker } from '@godwit/broker';
import type { KeyTable } from '@godwit/runtime/config-keys';
import { z } from 'zod';
import type { AdminSystem } from '../../admin-system.ts';
import { Problem } from '../../http/problem.ts';
import { route } from '../../http/route.ts';
import { done } from '../done.ts';
import {
  changeSetting,
  dryRunQuery,
  putSetting,
  settingOutcome,
  storedFields,
  storedShape,
} from './setting-routes.ts';

type Noun = 'stream' | 'queue';

type ShapeOf<Fields> = {
  [Key in Exclude<keyof Fields, 'name'>]: undefined extends Fields[Key]
    ? z.ZodOptional<z.ZodType<Fields[Key]>>
    : z.ZodType<Fields[Key]>;
};

interface Listed {
  readonly name: string;
  readonly state: 'active' | 'gone';
}

/** The fields that show the settings of a stream or queue. They are null once it is gone. */
export function settingsShape<Settings>({ name: _, ...keys }: KeyTable): ShapeOf<Settings> {
  const fields = Object.entries(keys).map(([name, { type, help = '' }]) => [
    name,
    schemaOf(type).nullable().describe(help),
  ]);
  return Object.fromEntries(fields);
}

function schemaOf(type: KeyTable[string]['type']): z.ZodType {
  if (type.kind === 'word') return z.enum(type.words);
  if (type.kind === 'boolean') return z.boolean();
  return type.kind === 'integer' ? z.int() : z.string();
}

/** @throws Problem 404 */
export function named(broker: Broker, noun: Noun, name: string): Listed {
  const all: readonly Listed[] = broker[`${noun}s`].list();
  const found = all.find(one => one.name === name);
  if (found === undefined) throw new Problem(404, `there is no ${noun} ${JSON.stringify(name)}`);
  return found;
}

/** Adds whether the API has defined the stream or queue, and can change it. */
export function withOrigin<T extends Listed>(
  { settings }: AdminSystem,
  noun: Noun,
  one: T,
): T & { isStored: boolean } {
  return { ...one, isStored: settings?.get({ kind: `${noun}s`, name: one.name }) !== undefined };
}

export function definitionRoutes<Name extends Noun, Shape extends z.ZodRawShape>(
  noun: Name,
  shape: Shape,
) {
  const kind = `${noun}s` as const;
  const path = `/${kind}/{name}` as const;
  return [
    route({
      method: 'get',
      path,
      summary: `Shows one ${noun}.`,
      scope: 'read',
      answer: z.object({ ...shape, ...storedShape }),
      // The compiler cannot compare a value with a generic shape. The route of the list checks that shape.
      run: async (input, system) =>
        ({
          ...withOrigin(system, noun, named(system.broker, noun, input.params.name)),
          ...(await storedFields(input, system, kind)),
        }) as never,
    }),
    putSetting(kind, `Stores a ${noun} and starts it. A changed ${noun} keeps its messages.`),
    route({
      method: 'delete',
      path,
      summary: `Makes a stored ${noun} \`gone\`. Deletes a ${noun} that is gone, with its messages.`,
      scope: 'write',
      query: dryRunQuery,
      conditions: ['If-Match'],
      answer: z.object({
        state: z.enum(['gone', 'deleted']),
        changes: settingOutcome.shape.changes.optional(),
      }),
      async run(input, system) {
        const { broker, settings } = system;
        const { name } = input.params;
        if (settings?.get({ kind, name }) !== undefined) {
          return { state: 'gone' as const, ...(await changeSetting(input, system, kind, null)) };
        }
        if (named(broker, noun, name).state !== 'gone') {
          const place = settings?.placeInFile({ kind, name }) ?? 'the configuration';
          throw new Problem(409, `take the ${noun} ${name} out of ${place} and reload first`);
        }
        // The caller has read a stored definition, so the caller does not mean the messages.
        if (input.call.req.header('if-match'))
          throw new Problem(412, `the ${noun} ${name} is gone`);
        if (!input.query.dryRun) await done(broker[kind].remove(name));
        return { state: 'deleted' as const };
      },
    }),
  ];
}
