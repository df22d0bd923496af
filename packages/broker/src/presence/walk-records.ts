/** Reads the presence records of this home's clients from all homes, without stalling the broker. */
import { decodePublishProperties } from '@godwit/protocol/internal';
import { clientIdOf, type PresenceRecord, parseRecord, presencePrefix } from './presence-record.ts';
import type { WriterContext } from './record-writer.ts';

type WalkContext = Pick<WriterContext, 'homes' | 'retained' | 'clock' | 'hookRunner'>;

interface WalkOptions {
  /** Ends the walk early if a home is silent for this long. */
  readonly timeoutMs?: number;
  /** The topics to read. Default: all records. */
  readonly filter?: string;
  /** Reads only the records whose topics end with this. */
  readonly topicEnd?: string;
}

/** Steps of the search before other work gets a turn. */
const stepsAtOnce = 256;

/**
 * Resolves when all homes have answered, or the broker has stopped.
 * @param visit gets null for a message that a client retained while presence was off
 * @returns false if the walk has ended early
 */
export async function walkRecords(
  { homes, retained, clock, hookRunner }: WalkContext,
  visit: (topic: string, record: PresenceRecord | null) => void,
  { timeoutMs, topicEnd = '', filter = `${presencePrefix}+/#` }: WalkOptions = {},
): Promise<boolean> {
  let wake = (): void => {};
  const walk =
    homes?.searchRetained(filter, () => wake(), { isOwnPresence: true }) ??
    retained.match(filter, clock);
  let isWhole = true;
  for (let steps = 1; isWhole && !hookRunner.isStopped; steps += 1) {
    const { done, value } = walk.next();
    if (done) break;
    if (typeof value === 'string') {
      const answer = Promise.withResolvers<boolean>();
      const timer =
        timeoutMs === undefined ? undefined : clock.after(timeoutMs, () => answer.resolve(false));
      wake = () => answer.resolve(true);
      isWhole = await answer.promise;
      timer?.cancel();
    } else if (value?.topic.endsWith(topicEnd)) {
      const clientId = clientIdOf(value.topic);
      if (homes?.owns(clientId) ?? true) {
        const isOurs = value.publisher === '';
        visit(
          value.topic,
          isOurs
            ? parseRecord(
                { payload: value.payload, properties: decodePublishProperties(value) },
                clientId,
              )
            : null,
        );
      }
    }
    if (steps % stepsAtOnce === 0) await new Promise<void>(go => clock.defer(go));
  }
  walk.return();
  return isWhole;
}
