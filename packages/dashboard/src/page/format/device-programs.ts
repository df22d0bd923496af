/** Takes the programs from the manual's page "Connect a device", and fills in a broker and a device. */

export const devicePage = 'docs/start/connect-a-device.md';

export interface DeviceSettings {
  readonly host: string;
  readonly port: string;
  readonly hasTls: boolean;
  /** The device's client identifier. */
  readonly name: string;
  /** Default: `name`. */
  readonly username?: string;
  /** Null if the device needs no login. */
  readonly password: string | null;
}

export interface DeviceProgram {
  readonly language: string;
  /** The program's section of the page, in Markdown and without its heading. */
  readonly section: string;
  readonly code: string;
}

/** Whether the text needs no escape in a string of any language, in a URL's host, or in a topic. */
const isPlainName = (text: string): boolean => /^[\w.-]+$/.test(text);

export const isLoopback = (host: string): boolean => /^(localhost|127\.[\d.]+|\[::1\])$/.test(host);

/** Whether the host, the names and the password are plain names, and the port is a number. */
export function fitsPrograms({ host, port, name, username, password }: DeviceSettings): boolean {
  return [host, name, username ?? name, password ?? name].every(isPlainName) && /^\d+$/.test(port);
}

/** @returns no programs unless the settings pass {@link fitsPrograms} */
export function devicePrograms(page: string, settings: DeviceSettings): DeviceProgram[] {
  const { host, port, hasTls, name, username = name, password } = settings;
  if (!fitsPrograms(settings)) return [];
  const values: Record<string, string> = {
    'broker.example': host,
    '8883': port,
    'sensor-7': name,
    secret: password ?? '',
    'mqtts:': hasTls ? 'mqtts:' : 'mqtt:',
  };
  const isLogin = (line: string): boolean => / (#|\/\/) login$/.test(line);
  const fill = (line: string): string =>
    line.replace(/broker\.example|8883|sensor-7|secret|mqtts:/g, at =>
      at === 'sensor-7' && isLogin(line) ? username : values[at],
    );
  return page
    .split(/\r?\n/)
    .filter(line => hasTls || !/ (#|\/\/) TLS$/.test(line))
    .filter(line => password !== null || !isLogin(line))
    .map(fill)
    .join('\n')
    .split(/^## /m)
    .slice(1)
    .map(part => {
      const [, language, section, code] = /^(.*?)\n(.*?```\w+\n(.*?)```.*)/s.exec(part)!;
      return { language, section, code };
    });
}

/**
 * The hosts under which a device may reach a listener, the most promising first.
 * @param bound the host that the listener is bound to
 * @param browsed the host in the browser's address bar
 * @param certified the alternative names of the listener's certificate, as `DNS:a, IP Address:192.0.2.1`
 */
export function deviceHosts(bound: string, browsed: string, certified = ''): string[] {
  const known = /^(0\.0\.0\.0|\[::\])$/.test(bound) ? browsed : bound;
  const names = Array.from(certified.matchAll(/(?:DNS|IP Address):([^,]+)/g), ([, name]) => name);
  // A device may have no DNS, so an address is better than a name that nobody has tried.
  const rank = (host: string): number =>
    isLoopback(host) !== isLoopback(bound) ? 3 : host === known ? 0 : /^[\d.]+$/.test(host) ? 1 : 2;
  const hosts = [...new Set(names)].filter(isPlainName).sort((a, b) => rank(a) - rank(b));
  return hosts.length > 0 ? hosts : [known];
}
