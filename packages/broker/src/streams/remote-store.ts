/** Carries the calls of a {@link StorePort} between the homes of a mesh. */
import type { MeshHome } from '../mesh/mesh-home.ts';
import type { PageTurns } from '../mesh/peers/page-turns.ts';
import { readParcel, writeParcel } from '../mesh/wire/frames.ts';
import type { Mesh } from '../shares/mesh-types.ts';
import type { Located, Offer, StorePort, StreamPage } from './store-port.ts';

const service = '$streams';
/** A subscriber waits this long for SUBACK at most, if the stream store is silent. */
const latestTimeoutMs = 2000;

type Call = {
  [Name in keyof StorePort]: [Name, ...Parameters<StorePort[Name]>];
}[keyof StorePort];

type PageHead = Pick<StreamPage, 'streamId' | 'filter' | 'first' | 'skipped'>;

/** The port of a home that does not run the stream store. */
export function remoteStore(mesh: Mesh, home: string): StorePort {
  const ask = async <Head>(call: Call, timeoutMs?: number): Promise<[Head, Uint8Array[]]> =>
    readParcel<Head>(await mesh.ask(home, service, writeParcel(call), timeoutMs));
  return {
    latest: async (name, wanted) =>
      (
        await ask<Located>(wanted ? ['latest', name, wanted] : ['latest', name], latestTimeoutMs)
      )[0],
    async read(name, position) {
      const [head, blocks] = await ask<PageHead | null>(['read', name, position]);
      if (head === null) return null;
      const [bytes, ...columns] = blocks as Uint8Array<ArrayBuffer>[];
      // Copies are aligned, as typed arrays need.
      const [ends, timesMs] = columns.map(block => new Uint8Array(block));
      const numbers = {
        ends: new Uint32Array(ends.buffer),
        timesMs: new Float64Array(timesMs.buffer),
      };
      return { ...head, bytes, ...numbers };
    },
    report: async report => void (await ask(['report', report])),
    tell: async (link, isFirst, events) => void (await ask(['tell', link, isFirst, events])),
    async pull(link) {
      const [offers, packets] = await ask<Offer[]>(['pull', link]);
      return offers.map((offer, i) => ({ ...offer, packet: packets[i] }));
    },
  };
}

/** Answers the calls of other homes. */
export function serveStore(mesh: MeshHome, portFor: (home: string) => StorePort): void {
  mesh.serveOwn(service, async (body, from) => {
    const [call] = readParcel<Call>(body);
    const port = portFor(from);
    switch (call[0]) {
      case 'latest':
        return writeParcel(await port.latest(call[1], call[2]));
      case 'read':
        return await pacedPage(mesh.streamPages, from, () => port.read(call[1], call[2]));
      case 'report':
        await port.report(call[1]);
        return writeParcel(null);
      case 'tell':
        await port.tell(call[1], call[2], call[3]);
        return writeParcel(null);
      default: {
        const offers = await port.pull(call[1]);
        const heads = offers.map(offer => ({ ...offer, packet: undefined }));
        const packets = offers.map(({ packet }) => packet);
        return writeParcel(heads, packets);
      }
    }
  });
}

/** Reads a page for a home. A large page that finds no room is dropped, and read again in its turn. */
function pacedPage(
  turns: PageTurns,
  home: string,
  read: () => Promise<StreamPage | null>,
): Promise<Uint8Array> {
  return read().then(page =>
    page === null || turns.takes(home, page.bytes.length)
      ? pageParcel(page)
      : turns.run(home, async isLate => pageParcel(isLate ? null : await read())),
  );
}

function pageParcel(page: StreamPage | null): Uint8Array {
  if (page === null) return writeParcel(null);
  const { bytes, ends, timesMs, ...head } = page;
  const blocks = [bytes, ends, timesMs].map(
    ({ buffer, byteOffset, byteLength }) => new Uint8Array(buffer, byteOffset, byteLength),
  );
  return writeParcel(head, blocks);
}
