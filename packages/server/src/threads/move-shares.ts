/**
 * Runs all homes of a data directory on this thread, without listeners or flows, until every share
 * is where the map wants it. Each home has the undivided limits, since one may hold all the data.
 */
import type { Mesh, MeshOptions } from '@godwit/broker';
import { plannedMoves, shareCount } from '@godwit/broker/internal';
import { systemClock } from '@godwit/runtime';
import { memoryPair } from '@godwit/transport';
import type { LoadedConfig } from '../config/config-sources.ts';
import { folderOf } from '../data/home-folders.ts';
import { type HomeServer, startHome } from '../home/home-server.ts';
import type { ServerHost } from '../home/server-host.ts';
import { FrontEnd } from '../listeners/front-end.ts';
import type { Log } from '../log/log.ts';
import { settled } from './settled.ts';
import type { ShareFile } from './share-file.ts';
import { logSink, ThreadLog } from './thread-log.ts';

export async function moveShares(source: LoadedConfig, file: ShareFile, log: Log): Promise<void> {
  const { homes, leaving } = file.map;
  await log.open();
  log.info('moving sessions between homes', { homes: homes.length - leaving.length });
  const meshes = new Map(homes.map(home => [home, Promise.withResolvers<Mesh>()]));
  const servers: HomeServer[] = [];
  /** The first error of a start. The other homes then stop waiting for the failed home. */
  const failure = Promise.withResolvers<Error>();
  const isDone = (): boolean => plannedMoves(file.map).length === 0;
  const shared: Omit<MeshOptions, 'self'> = {
    store: file,
    diesTogether: true,
    sharesPerMove: shareCount / 4,
    // A link in memory ends only when a home leaves or stops.
    onLinkWarning() {},
    onWarning: text => log.warn(text),
    async dial(home) {
      const [near, far] = memoryPair(systemClock.defer);
      (await meshes.get(home)!.promise).accept(far);
      return near;
    },
  };
  const start = async (self: string): Promise<void> => {
    const host = movingHost(source, { ...shared, self }, log, meshes.get(self)!.resolve);
    const starting = startHome(source, systemClock, { ...host, givenUp: failure.promise });
    starting.catch(failure.resolve);
    servers.push(await starting);
  };
  try {
    await settled(homes.map(start)).catch(async () => Promise.reject(await failure.promise));
    const byHome = new Map(servers.map(server => [server.broker.mesh!.self, server]));
    for (const home of leaving) await byHome.get(home)!.handOverFlows(byHome.get('0')!);
    const moved = Promise.withResolvers<void>();
    for (const { broker, failed } of servers) {
      void failed.then(moved.reject);
      broker.mesh!.onChange(() => isDone() && moved.resolve());
    }
    if (!isDone()) await Promise.race([moved.promise, file.failure.promise]);
    await Promise.all(servers.map(({ broker }) => broker.mesh!.refresh()));
  } finally {
    await settled(servers.map(server => server.close()));
  }
}

function movingHost(
  source: LoadedConfig,
  mesh: MeshOptions,
  log: Log,
  onRecovered: (mesh: Mesh) => void,
): ServerHost {
  const { config } = source;
  const sink = logSink(log, { home: Number(mesh.self) });
  return {
    front: new FrontEnd(new ThreadLog({ ...config.log, level: 'warn' }, sink), systemClock),
    changeListeners: async () => {},
    home: {
      isFirst: false,
      isOffline: true,
      brokerOptions: { mesh },
      hasReaders: mesh.self === '0',
      onRecovered: async ({ broker }) => onRecovered(broker.mesh!),
      storagePart: { folder: folderOf(mesh.self), count: 1 },
    },
  };
}
