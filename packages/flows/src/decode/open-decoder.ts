/** Loads the decoder that a flow names. A flow without `decode` loads none. */
import type { BirthSource, Decoder, DecodeSettings } from './decoder.ts';

/** Null for a flow without `decode`. @throws RemoteError if a file or package is missing */
export async function openDecoder(
  flow: DecodeSettings,
  source: BirthSource,
): Promise<Decoder | null> {
  if (flow.decode === undefined) return null;
  if (flow.decode === 'protobuf') {
    return (await import('./protobuf-decoder.ts')).openProtobuf(flow.proto!, flow.type!);
  }
  const { SparkplugDecoder } = await import('./sparkplug-decoder.ts');
  return new SparkplugDecoder(await source.births(), topic => source.certificate(topic));
}
