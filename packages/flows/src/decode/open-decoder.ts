/** Loads the decoder that a flow names. A flow without `decode` loads none. */
import { Rule, type RuleSettings } from '../rules/rule.ts';
import type { BirthSource, Decoder, DecodeSettings } from './decoder.ts';

/** Null for a flow without `decode`. @throws RemoteError if a file or package is missing */
export async function openDecoder(
  flow: DecodeSettings & RuleSettings,
  source: BirthSource,
): Promise<Decoder | null> {
  if (flow.decode === undefined) return null;
  if (flow.decode === 'protobuf') {
    const { openProtobuf } = await import('./protobuf-decoder.ts');
    return openProtobuf(flow.proto!, flow.type!, new Rule(flow, null).fieldPaths);
  }
  const { SparkplugDecoder } = await import('./sparkplug-decoder.ts');
  return new SparkplugDecoder(await source.births(), topic => source.certificate(topic));
}
