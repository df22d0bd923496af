/** Helper for cases about invalid topic filters. */
import type { CaseContext } from '../case/case-context.ts';
import { packetBytes, prefixed, propertyBlock } from './packet-bytes.ts';

/** Expects each filter to be refused, using a new client for each. */
export async function expectFiltersRefused(
  t: CaseContext,
  filters: readonly string[],
): Promise<void> {
  for (const filter of filters) {
    const client = await t.connect();
    client.send(packetBytes(0x82, [0, 1], propertyBlock(t.version), prefixed(filter), [0]));
    await client.expectFilterRefused();
  }
}
