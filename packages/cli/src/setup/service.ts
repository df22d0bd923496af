/** Installs the broker as a systemd service with a user of its own. */
import { spawnSync } from 'node:child_process';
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
import { ExitCode } from '../exit-code.ts';
import { runProgram } from '../run-program.ts';
import { asUser, type ServiceUser } from '../service-user/service-user.ts';
import { UsageError } from '../usage-error.ts';
import type { SetupPlace } from './plan.ts';
import type { Rollback } from './rollback.ts';

const unit = 'godwit.service';
const unitFolders = ['etc/systemd/system', 'lib/systemd/system', 'usr/lib/systemd/system'];

/** Whether setup starts and stops this machine's services, as opposed to only writing files. */
export const isLive = ({ isService, root }: Pick<SetupPlace, 'isService' | 'root'>): boolean =>
  isService && root === '/';

/** @throws UsageError if no service can be installed */
export function checkService(place: SetupPlace): void {
  if (process.getuid?.() !== 0) throw new UsageError('installing a service needs root; use sudo');
  if (isLive(place) && !existsSync('/run/systemd/system'))
    throw new UsageError('systemd is not running; use --no-service');
}

/** Creates the service's user, and a folder that passes the user's group on to new files. Missing `groups` are created too. */
export function createServiceUser(
  { root, folder }: SetupPlace,
  groups: readonly string[] = [],
): ServiceUser {
  runProgram(
    'systemd-sysusers',
    [`--root=${root}`, '-'],
    [
      'u godwit - "Godwit MQTT broker" /var/lib/godwit',
      ...groups.map(one => `m godwit ${one}`),
      '',
    ].join('\n'),
  );
  const found = /^godwit:[^:]*:(\d+):(\d+)/m.exec(readFileSync(join(root, 'etc/passwd'), 'utf8'));
  if (found === null) throw new Error('the user godwit was not created');
  const user = { name: 'godwit', uid: Number(found[1]), gid: Number(found[2]) };
  chownSync(folder, 0, user.gid);
  // Everybody may read ca.pem. The other files have their own modes.
  chmodSync(folder, 0o2755);
  return user;
}

/** Lets the service read files that an earlier setup or an editor has left to root alone. */
export function shareWithService(files: readonly string[], { gid }: ServiceUser): void {
  for (const file of files.filter(one => existsSync(one))) {
    chownSync(file, 0, gid);
    chmodSync(file, 0o640);
  }
}

/** Enables the service. An existing unit, such as Debian's, is kept. */
export async function installService(
  place: SetupPlace,
  user: ServiceUser,
  rollback: Rollback,
): Promise<void> {
  const { root, configFile } = place;
  if (!unitFolders.some(units => existsSync(join(root, units, unit)))) {
    if (isLive(place)) await checkProgram(user);
    const file = join(root, unitFolders[0], unit);
    mkdirSync(join(root, unitFolders[0]), { recursive: true });
    rollback.remember(file);
    writeFileSync(file, unitText(configFile));
  }
  const where = `--root=${root}`;
  if (succeeds(where, 'is-enabled', unit)) return;
  runProgram('systemctl', [where, 'enable', unit]);
  rollback.add(() => runProgram('systemctl', [where, 'disable', unit]));
}

export function isServiceRunning(): boolean {
  return succeeds('is-active', unit);
}

/** Adds the step that runs last in a rollback: the service starts again if it is running now. */
export function rememberService(rollback: Rollback): void {
  if (isServiceRunning()) rollback.addLast(() => restart(unit));
}

/** Returns when the broker is ready. @throws Error with the broker's last log lines */
export function startService(rollback: Rollback): void {
  rollback.add(() => {
    runProgram('systemctl', ['stop', unit]);
    succeeds('reset-failed', unit);
  });
  runProgram('systemctl', ['daemon-reload']);
  try {
    restart(unit);
  } catch (cause) {
    spawnSync('journalctl', ['--sync']);
    const args = ['--unit', unit, '--lines', '10', '--output', 'cat', '--no-pager'];
    const { stdout } = spawnSync('journalctl', args, { encoding: 'utf8' });
    const hint = succeeds('is-active', 'mosquitto.service')
      ? '\nMosquitto is running. Take it over with "godwit setup --mosquitto", or run "systemctl disable --now mosquitto".'
      : '';
    const log = stdout?.trim() || (cause as Error).message;
    throw new Error(`the service did not start:\n${log}${hint}`, { cause });
  }
}

/** Stops another program's unit, if there is one, and keeps it from starting with the machine. */
export function disableUnit(name: string, rollback: Rollback): void {
  if (succeeds('is-enabled', name)) {
    runProgram('systemctl', ['disable', name]);
    rollback.add(() => runProgram('systemctl', ['enable', name]));
  }
  if (succeeds('is-active', name)) rollback.add(() => restart(name));
  succeeds('stop', name);
}

/** Frees the data directory. {@link rememberService} undoes this. */
export function stopService(): void {
  succeeds('stop', unit);
}

function restart(name: string): void {
  // A unit with a start limit refuses to start after five failures.
  succeeds('reset-failed', name);
  runProgram('systemctl', ['restart', name]);
}

function succeeds(...args: readonly string[]): boolean {
  return spawnSync('systemctl', args, { stdio: 'ignore' }).status === 0;
}

/** @throws UsageError if the service's user cannot read Node or Godwit */
async function checkProgram(user: ServiceUser): Promise<void> {
  for (const file of [process.execPath, realpathSync(process.argv[1])]) {
    await asUser(user, async () => realpathSync(file)).catch(() => {
      throw new UsageError(
        `user godwit cannot reach ${file}; install the Debian package, or Node and Godwit outside your home folder`,
      );
    });
  }
}

/** The value of `ExecStart` that runs this Godwit with this Node. */
export function commandLine(...words: string[]): string {
  return [process.execPath, realpathSync(process.argv[1]), ...words]
    .map(word => JSON.stringify(word).replace(/[%$]/g, '$&$&'))
    .join(' ');
}

function unitText(configFile: string): string {
  return `[Unit]
Description=Godwit MQTT broker
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=all
ExecStart=${commandLine('serve', '--config', configFile)}
Environment=GODWIT_RELOAD_FILE=%t/godwit/%N.reload
ExecReload=/bin/sh -ec ': >"$$1"; kill -HUP $$2; until test -s "$$1"; do kill -0 $$2; sleep 0.1; done; grep -qx ok "$$1"' - $GODWIT_RELOAD_FILE $MAINPID
Restart=on-failure
RestartSec=2
RestartPreventExitStatus=${ExitCode.portTaken}
KillMode=mixed
WatchdogSec=60
TimeoutStartSec=300
User=godwit
UMask=0077
StateDirectory=godwit
StateDirectoryMode=0700
RuntimeDirectory=godwit
LimitNOFILE=1048576
NoNewPrivileges=yes
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
AmbientCapabilities=CAP_NET_BIND_SERVICE
ProtectSystem=strict
ProtectHome=read-only
ReadWritePaths=/tmp /var/tmp
PrivateDevices=yes

[Install]
WantedBy=multi-user.target
`;
}
