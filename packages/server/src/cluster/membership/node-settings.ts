/** A node's configuration. While servers run on the node, they reload it and so have the newest. */
import { isDeepStrictEqual } from 'node:util';
import type { Config } from '../../config/config.ts';
import type { LoadedConfig } from '../../config/config-sources.ts';
import type { HomeServer } from '../../home/home-server.ts';

/** A node's settings at the moment at which a server began to start. */
export interface SettingsSnapshot {
  readonly source: Config | LoadedConfig;
  /** The configuration objects of all running servers. Any other object comes from a later reload. */
  readonly copies: readonly (Config | LoadedConfig | null)[];
  readonly reloads: number;
}

export class NodeSettings {
  /** The servers of the homes that this node runs. */
  servers: readonly HomeServer[] = [];
  #source: Config | LoadedConfig;
  #reloads = 0;

  constructor(source: Config | LoadedConfig) {
    this.#source = source;
  }

  /** The configuration that the node's next server starts with. */
  get source(): Config | LoadedConfig {
    return this.servers[0]?.loaded ?? this.#source;
  }

  set source(source: Config | LoadedConfig) {
    this.#source = source;
  }

  /** The configuration in use. */
  get config(): Config {
    return this.servers[0]?.config ?? configOf(this.source);
  }

  snapshot(): SettingsSnapshot {
    const { source, servers } = this;
    return {
      source,
      copies: [source, ...servers.map(({ loaded }) => loaded)],
      reloads: this.#reloads,
    };
  }

  /** Whether any key of the configuration has another value than in the snapshot. */
  differsFrom({ source }: SettingsSnapshot): boolean {
    return !isDeepStrictEqual(configOf(source), configOf(this.source));
  }

  /** Reloads each running server. A server that is still starting reloads in {@link add}. */
  reread(): Promise<readonly string[]>[] {
    this.#reloads += 1;
    return this.servers.map(server => server.reread());
  }

  /** Adds a started server, and repeats any reload that it has missed. A failed reload is only reported. */
  async add(server: HomeServer, atStart: SettingsSnapshot): Promise<void> {
    const { source } = this;
    const hasChanged = this.differsFrom(atStart);
    this.servers = [...this.servers, server];
    if (atStart.copies.includes(source) && this.#reloads === atStart.reloads) return;
    // The node's configuration is applied first, because the file may have been broken since.
    const applying = hasChanged && 'again' in source ? server.applyLoaded(source) : null;
    await Promise.allSettled([applying, server.reread()]);
  }

  remove(server: HomeServer): void {
    this.#source = this.source;
    this.servers = this.servers.filter(other => other !== server);
  }
}

function configOf(source: Config | LoadedConfig): Config {
  return 'again' in source ? source.config : source;
}
