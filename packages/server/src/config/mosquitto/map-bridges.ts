/**
 * Turns the `connection` sections of a `mosquitto.conf` into remotes and flows. A bridge whose
 * encryption has no equivalent is left out; it is never connected with less protection.
 */
import { hostname } from 'node:os';
import { join } from 'node:path';
import {
  checkFlows,
  type FlowSettings,
  type FlowsSettings,
  type RemoteSettings,
} from '@godwit/flows';
import { type BridgeTopic, bridgeFlows, parseBridgeTopic } from './bridge-topics.ts';
import { type ConfSection, SettingError } from './conf-section.ts';

/** A file that the configuration names, to be written so that only its owner can read it. */
export interface SecretFile {
  readonly path: string;
  readonly text: string;
}

export interface MappedBridges {
  readonly tables: FlowsSettings;
  readonly secrets: readonly SecretFile[];
  /** Sentences about bridges that are left out or behave differently. */
  readonly notes: readonly string[];
}

interface Bridge {
  readonly remote: RemoteSettings;
  readonly flows: readonly FlowSettings[];
  readonly secret: SecretFile | undefined;
  readonly notes: readonly string[];
}

const versions: Readonly<Record<string, string>> = {
  mqttv31: '3.1',
  mqttv311: '3.1.1',
  mqttv50: '5',
};

/** @param folder where password files are to be written */
export function mapBridges(sections: readonly ConfSection[], folder: string): MappedBridges {
  const remotes: Record<string, RemoteSettings> = {};
  const flows: FlowSettings[] = [];
  const secrets: SecretFile[] = [];
  const notes: string[] = [];
  for (const section of sections) {
    const [label] = section.settings[0].value.split(/\s/);
    const name = freeName(label, ['local', ...Object.keys(remotes)]);
    try {
      const bridge = mapBridge(section, name, folder);
      remotes[name] = bridge.remote;
      flows.push(...bridge.flows);
      if (bridge.secret !== undefined) secrets.push(bridge.secret);
      notes.push(...bridge.notes.map(note => `bridge ${label} ${note}`));
    } catch (error) {
      if (!(error instanceof SettingError)) throw error;
      section.migrated.clear();
      notes.push(`bridge ${label} is left out: ${error.message}`);
    }
  }
  return { tables: flows.length === 0 ? {} : { remotes, flows }, secrets, notes };
}

function freeName(label: string, taken: readonly string[]): string {
  const words = label.toLowerCase().match(/[a-z0-9]+/g) ?? [];
  const joined = (/^[a-z]/.test(words[0] ?? '') ? words : ['bridge', ...words]).join('_');
  const base = joined.slice(0, 22).replace(/_$/, '');
  let name = base;
  for (let number = 2; taken.includes(name); number += 1) name = `${base}${number}`;
  return name;
}

function mapBridge(section: ConfSection, name: string, folder: string): Bridge {
  const label = section.word('connection');
  if (section.all('topic').length === 0) section.reject('connection', 'has no topic');
  const topics = section.settings.filter(setting => setting.name === 'topic').map(parseBridgeTopic);
  const flows = bridgeFlows(name, topics, section.flag('bridge_outgoing_retain') !== false);
  const either = (key: string): string | undefined =>
    section.text(`remote_${key}`) ?? section.text(key);
  const clientId = either('clientid') ?? `${hostname()}.${label}`;
  const password = either('password');
  const secret =
    password === undefined
      ? undefined
      : { path: join(folder, `${name}.password`), text: `${password}\n` };
  const ownTopic = section.text('notification_topic') ?? `$SYS/broker/connection/${clientId}/state`;
  const stateTopic = section.flag('notifications') === false ? undefined : ownTopic;
  const { server, ...tls } = serverOf(section);
  const options = optionsOf(section, topics, stateTopic);
  const notes: string[] = [];
  options.set('exactId', 'true');
  const alpn = section.text('bridge_alpn');
  if (alpn !== undefined && server.startsWith('mqtts:')) options.set('alpn', alpn);
  const url = (): string =>
    `${server}?${options}`.replace(/%2[4F]/g, code => decodeURIComponent(code));
  const faultOf = (): string | undefined =>
    checkFlows({ remotes: { [name]: { url: url(), stateTopic } }, flows }).at(0)?.message;
  // Mosquitto's own extension of MQTT 3 prevents loops and keeps the retain flag. MQTT 5 does both.
  const usesExtension =
    section.flag('try_private') !== false && topics.some(({ direction }) => direction !== 'out');
  const needsFive =
    faultOf() !== undefined || (usesExtension && !section.find('bridge_protocol_version'));
  if (needsFive && options.get('version') !== '5') {
    options.set('version', '5');
    notes.push('now uses MQTT 5, which prevents loops and keeps retain flags');
  }
  const fault = faultOf();
  if (fault !== undefined) section.reject('connection', `cannot be used: ${fault}`);
  if (secret !== undefined)
    notes.push(`has its password in ${secret.path}; let the broker's user read it`);
  const remote = {
    url: url(),
    clientId,
    username: either('username'),
    passwordFile: secret?.path,
    ...tls,
    stateTopic,
  };
  return { remote, flows, secret, notes };
}

function serverOf(
  section: ConfSection,
): { server: string } & Pick<RemoteSettings, 'ca' | 'cert' | 'key'> {
  const addresses =
    section.text('address') ??
    section.text('addresses') ??
    section.reject('connection', 'has no address');
  const hosts = addresses
    .replace(/\s#.*/, '')
    .trim()
    .split(/\s+/)
    .map(address => {
      const [, host = address, port = '1883'] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
      return `${host.includes(':') ? `[${host}]` : host}:${port}`;
    });
  if (section.find('bridge_psk'))
    section.reject('bridge_psk', 'has no equivalent; use certificates');
  if (section.flag('bridge_require_ocsp'))
    section.reject('bridge_require_ocsp', 'has no equivalent');
  const [ca, cert, key, folder] = ['cafile', 'certfile', 'keyfile', 'capath'].map(kind =>
    section.path(`bridge_${kind}`),
  );
  if (folder !== undefined && !/^\/etc\/(ssl|pki\/tls)\/certs\/?$/.test(folder)) {
    section.reject('bridge_capath', 'has no equivalent; put the certificates in one bridge_cafile');
  }
  const isTls = section.flag('bridge_tls_use_os_certs') || (ca ?? cert ?? folder) !== undefined;
  return { server: `mqtt${isTls ? 's' : ''}://${hosts.join(',')}`, ca, cert, key };
}

function optionsOf(
  section: ConfSection,
  topics: readonly BridgeTopic[],
  stateTopic: string | undefined,
): URLSearchParams {
  const version = section.word('bridge_protocol_version', Object.keys(versions)) ?? 'mqttv311';
  const keepAlive = Math.max(5, section.integer('keepalive_interval') ?? 60);
  const options = new URLSearchParams({ version: versions[version], keepAlive: `${keepAlive}` });
  const qos = Math.max(...topics.map(topic => topic.qos));
  if (qos !== 1) options.set('qos', `${qos}`);
  if (section.flag('cleansession')) options.set('cleanSession', 'true');
  if (section.flag('bridge_outgoing_retain') === false) options.set('retain', 'false');
  if (!section.flag('notifications_local_only') && stateTopic)
    options.set('stateTopic', stateTopic);
  // These values say what flows do anyway.
  for (const [name, value] of [
    ['start_type', 'automatic'],
    ['round_robin', 'false'],
    ['bridge_insecure', 'false'],
  ]) {
    if (section.find(name)?.value.startsWith(value)) section.all(name);
  }
  return options;
}
