/** Backups under a real systemd: a machine that dies, a swapped disk, and a drive that hangs. */
import { doesNotMatch, equal, match, rejects } from 'node:assert/strict';
import { chmodSync, existsSync } from 'node:fs';
import { after, before, suite, type TestContext, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { debianFiles } from '../../support/install.ts';
import { BootedMachine } from '../../support/platforms/booted-machine.ts';
import { manualBlock, skipWithoutRoot } from '../../support/platforms/host.ts';
import { buildPackage } from './debian-packages.ts';

const { folder } = new Fixture({ after });
const page = 'operate/storage.md';
const install = 'apt-get install --yes ./*.deb';
const setup = 'godwit setup --reach lan --user ada --service';
const device = '-h localhost -p 8883 --cafile /device/ca.pem -u ada -P secret -q 1 -t valve';
const files = `cd /etc/godwit; stat -c '%a %U:%G %n' . *.pem users godwit.toml /var/lib/godwit /srv/env /srv/lake /srv/rules
  id -Gn godwit
  sha256sum *.pem users godwit.toml /srv/env /etc/systemd/system/godwit.service.d/*`;
/** The first backup gets an old date, so the restarted broker makes the next. */
const nextDay = `systemctl stop godwit; cd /backup/godwit; last=$(ls -d godwit-0* | tail -1)
  mv $last $(echo $last | sed s/-20../-2001/); systemctl start godwit`;
const backup = (serial: number): string => `ls /backup/godwit/godwit-0000000${serial}-*/*.age`;
const journal = 'journalctl --sync; journalctl -q -u godwit -o cat';

/** Returns the container option that mounts a host folder at `path`, to stand in for a disk. */
function diskAt(t: TestContext, path: string): string {
  const disk = new Fixture(t).folder;
  chmodSync(disk, 0o755);
  return `--bind=${disk}:${path}`;
}

suite('backups', { skip: skipWithoutRoot(), concurrency: 2 }, () => {
  before(() => void buildPackage(folder));

  test('an untouched device gets its waiting message from a new machine', async t => {
    const options = { files: folder, nspawn: [diskAt(t, '/backup'), diskAt(t, '/device')] };
    await using old = await BootedMachine.boot(options);
    await old.run(install);
    await old.run(`${setup} --tls own; cp /etc/godwit/ca.pem /device`, 'secret\n');
    await old.run(`mosquitto_sub ${device} -i valve -c -E; mosquitto_pub ${device} -m open
      echo TOKEN=only-for-root > /srv/env; cd /etc/systemd/system; mkdir -m 755 godwit.service.d
      printf '[Service]\\nEnvironmentFile=/srv/env\\n' > godwit.service.d/override.conf
      printf 'ReadWritePaths=/srv/lake\\nLoadCredential=rules:/srv/rules\\n' >> godwit.service.d/override.conf
      install -d -o godwit /srv/lake
      groupadd meters; adduser godwit meters
      printf 'user ada\\ntopic readwrite valve\\n' > /srv/rules
      echo GODWIT__ACL__MOSQUITTO_FILE=/run/credentials/godwit.service/rules >> /srv/env`);
    const [key] = /AGE-SECRET-KEY-\w+/.exec(await old.followAndCompare(page, 'setup --backup'))!;
    await old.until(backup(1));
    await old.run(
      `! grep -r -e ${key} /etc/godwit /backup && ! sudo -u godwit cat /etc/godwit/ca-key.pem`,
    );
    const expected = await old.run(files);
    await old.stop('SIGKILL');

    await using fresh = await BootedMachine.boot(options);
    await fresh.run('adduser --system --group takes-the-number');
    const screen = await fresh.converse(manualBlock(page, 'setup --restore'), [
      ['Recovery key:', key.slice(0, -1)],
      ['Try again[^]*Recovery key:', key],
      ['Go on', 'yes'],
    ]);
    match(screen, /create +0600 root:godwit +\/etc\/godwit\/ca-key.pem/);
    doesNotMatch(screen, new RegExp(`Warning: |${key.slice(16, -1)}`));
    equal(await fresh.run(files), expected);
    await fresh.reboot();
    equal(await fresh.run(`mosquitto_sub ${device} -i valve -c -C 1 -W 60`), 'open\n');
    match(await fresh.run(`mosquitto_pub ${device}/other -V 5 -m x 2>&1`), /Not authorized/);

    // The restored timer replaces a certificate that is about to end.
    await fresh.run(`cd /etc/godwit; systemctl is-active godwit-renew.timer
      openssl req -x509 -key broker-key.pem -subj /CN=old -addext subjectAltName=DNS:localhost -CA ca.pem -CAkey ca-key.pem -days 3 -out /tmp/old.pem
      cat /tmp/old.pem > broker-cert.pem; systemctl start godwit-renew.service
      openssl x509 -in broker-cert.pem -checkend 50000000; sudo -u godwit cat broker-cert.pem`);

    // The authority still signs, and the backups go on.
    await fresh.run(`godwit setup --renew; ${nextDay}`);
    await fresh.until(backup(2));
    match(await fresh.run('cat /backup/godwit/*02-2*/about-installation.json'), /"leftOut":\[\]/);
    await fresh.run(`touch -d 2001-01-01 /srv/env; ${nextDay}`);
    await fresh.until(`${journal} | grep 'lacks some files.*/srv/env'`);
  });

  test('a swapped disk is used, and a hung drive delays no restart', async t => {
    const tools = ['bindfs', 'libfuse2'].map(name => `--bind-ro=${debianFiles(name)}:/opt/${name}`);
    const hasFuse = existsSync('/dev/fuse');
    await using machine = await BootedMachine.boot({
      files: folder,
      nspawn: hasFuse ? ['--bind=/dev/fuse', ...tools] : [],
    });
    const mount = 'mount -t tmpfs -o mode=755 disk /backup';
    const asService = 'nsenter -m -t $(systemctl show -P MainPID godwit)';
    await machine.run(`${install}; mkdir -m 755 /backup; ${mount}`);
    await machine.run(`${setup} --tls none --backup /backup/godwit`, 'secret\n');
    await machine.until(`${journal} | grep 'made and verified'`);
    await machine.until('umount /backup');
    await rejects(machine.run(`${asService} ls /backup/godwit`), /No such file/);
    await machine.run(
      `${mount}; ${asService} install -d -o godwit /backup/godwit; ls /backup/godwit`,
    );

    const check = 'systemctl daemon-reload; godwit config check /etc/godwit/godwit.toml';
    const dropIn = '/etc/systemd/system/godwit.service.d/override.conf';
    match(
      await machine.run(`cat > ${dropIn}; ${check}`, '[Service]\nReadWritePaths=-/backup/godwit'),
      /swapped backup disk.*add ReadWritePaths=-\/backup\n/,
    );
    doesNotMatch(await machine.run(`rm ${dropIn}; ${check}`), /swapped/);

    if (!hasFuse) return t.skip('a hung drive needs /dev/fuse');
    for (const point of ['/mnt/nas', '/nas']) {
      await machine.run(`mkdir -m 755 ${point} /srv/drive
        systemd-run -u drive -E LD_LIBRARY_PATH=$(echo /opt/libfuse2/lib/*) \\
          /opt/bindfs/usr/bin/bindfs -f -o attr_timeout=0,entry_timeout=0 /srv/drive ${point}`);
      await machine.until(`mountpoint -q ${point}`);
      await machine.run(`godwit setup --backup ${point}/godwit`);
      await machine.until(`${journal} | grep 'made and verified.*[ ="]${point}/'`);
      await machine.run('systemctl kill -s STOP drive; systemctl restart godwit');
      await machine.until('pgrep -u godwit -x ls');
      await machine.run('mosquitto_pub -u ada -P secret -q 1 -r -t a -m b; systemctl stop godwit');
      equal(await machine.run('systemctl show -P Result godwit'), 'success\n');
      await machine.run('systemctl stop drive; rm -r /srv/drive');
    }
  });
});

test('data below the default directory is restored, though the package has put its own there', {
  skip: skipWithoutRoot(),
}, async t => {
  const files = new Fixture(t).folder;
  buildPackage(files);
  const options = { files, nspawn: [diskAt(t, '/backup')] };
  await using old = await BootedMachine.boot(options);
  await old.run(`${install}; systemctl stop godwit; rm -rf /var/lib/godwit
    printf '\\n[storage]\\ndataDir = "/var/lib/godwit/data"\\n' >> /etc/godwit/godwit.toml
    systemctl start godwit; mosquitto_pub -q 1 -r -t valve -m open
    godwit setup --backup /backup/godwit --backup-secrets plain`);
  await old.until('ls /var/lib/godwit/data/godwit.json /backup/godwit/godwit-0*/backup.json');
  await old.stop('SIGKILL');

  await using fresh = await BootedMachine.boot(options);
  await fresh.run(`${install}; systemctl start godwit`);
  match(await fresh.run('godwit setup --restore /backup/godwit --yes --replace'), /move +\/var/);
  equal(await fresh.run('mosquitto_sub -t valve -C 1 -W 60'), 'open\n');
});
