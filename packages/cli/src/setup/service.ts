/** Installs the broker as a systemd service with a user of its own. */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../usage-error.ts';
import type { Plan } from './plan.ts';
import { runProgram } from './run-program.ts';

const unitFolders = ['etc/systemd/system', 'lib/systemd/system', 'usr/lib/systemd/system'];

/** @throws UsageError if no service can be installed */
export function checkService({ root }: Plan): void {
  if (process.getuid?.() !== 0) throw new UsageError('installing a service needs root; use sudo');
  if (root === '/' && !existsSync('/run/systemd/system'))
    throw new UsageError('systemd is not running; use --no-service');
}

/** Enables the service and lets it read `files`. An existing unit, such as Debian's, is kept. */
export function installService({ root, folder, configFile }: Plan, files: readonly string[]): void {
  runProgram(
    'systemd-sysusers',
    [`--root=${root}`, '-'],
    'u godwit - "Godwit MQTT broker" /var/lib/godwit\n',
  );
  const group = readFileSync(join(root, 'etc/group'), 'utf8').match(/^godwit:[^:]*:(\d+)/m);
  if (group === null) throw new Error('the group godwit was not created');
  chmodSync(folder, 0o755);
  for (const file of files) {
    chownSync(file, 0, Number(group[1]));
    chmodSync(file, 0o640);
  }
  if (!unitFolders.some(units => existsSync(join(root, units, 'godwit.service')))) {
    mkdirSync(join(root, unitFolders[0]), { recursive: true });
    writeFileSync(join(root, unitFolders[0], 'godwit.service'), unitText(configFile));
  }
  runProgram('systemctl', [`--root=${root}`, 'enable', 'godwit.service']);
}

/** Returns when the broker is ready. */
export function startService(): void {
  runProgram('systemctl', ['daemon-reload']);
  runProgram('systemctl', ['restart', 'godwit.service']);
}

function unitText(configFile: string): string {
  const words = [process.execPath, realpathSync(process.argv[1]), 'serve', '--config', configFile];
  return `[Unit]
Description=Godwit MQTT broker
Wants=network-online.target
After=network-online.target

[Service]
Type=notify
NotifyAccess=all
ExecStart=${words.map(word => JSON.stringify(word).replace(/[%$]/g, '$&$&')).join(' ')}
ExecReload=/bin/kill -HUP $MAINPID
Restart=on-failure
WatchdogSec=60
TimeoutStartSec=300
User=godwit
UMask=0077
StateDirectory=godwit
StateDirectoryMode=0700
LimitNOFILE=1048576
NoNewPrivileges=yes
CapabilityBoundingSet=
ProtectSystem=strict
ProtectHome=read-only
PrivateTmp=yes
PrivateDevices=yes

[Install]
WantedBy=multi-user.target
`;
}
