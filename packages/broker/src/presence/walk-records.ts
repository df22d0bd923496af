/** Reads the presence records of this home's clients from all homes, without stalling the broker. */
import { publishedMessage } from '../hooks/hook-arguments.ts';
import { clientIdOf, type PresenceRecord, parseRecord, presencePrefix } from './presence-record.ts';
import type { WriterContext } from './record-writer.ts';

/** Steps of the search before other work gets a turn. */
const stepsAtOnce = 256;

/**
 * Resolves when all homes have answered, or the broker has stopped.
 * @param visit gets null for a message that a client retained while presence was off
 */
export async function walkRecords(
  { homes, retained, clock, hookRunner }: WriterContext,
  visit: (topic: string, record: PresenceRecord | null) => void,
): Promise<void> {
  const filter = `${presencePrefix}+/#`;
  let wake = (): void => {};
  const walk = homes?.searchRetained(filter, () => wake()) ?? retained.match(filter, clock);
  for (let steps = 1; !hookRunner.isStopped; steps += 1) {
    const { done, value } = walk.next();
    if (done) break;
    if (typeof value === 'string') await new Promise<void>(go => (wake = go));
    else if (value !== null) {
      const clientId = clientIdOf(value.topic);
      if (homes?.owns(clientId) ?? true) {
        const isOurs = value.publisher === '';
        visit(value.topic, isOurs ? parseRecord(publishedMessage(value).payload, clientId) : null);
      }
    }
    if (steps % stepsAtOnce === 0) await new Promise<void>(go => clock.defer(go));
  }
  walk.return();
}
