/** A node's configuration. While servers run on the node, they reload it and so have the newest. */
import type { Config } from '../../config/config.ts';
import type { LoadedConfig } from '../../config/config-sources.ts';
import type { HomeServer } from '../../home/home-server.ts';

export class NodeSettings {
  /** The servers of the homes that this node runs. */
  servers: readonly HomeServer[] = [];
  #source: Config | LoadedConfig;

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
    const { source } = this;
    return this.servers[0]?.config ?? ('again' in source ? source.config : source);
  }

  add(server: HomeServer): void {
    this.servers = [...this.servers, server];
  }

  remove(server: HomeServer): void {
    this.#source = this.source;
    this.servers = this.servers.filter(other => other !== server);
  }
}
