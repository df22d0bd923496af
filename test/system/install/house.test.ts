/** The manual's way from the Debian package to a working house, with its commands as printed. */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { BootedMachine } from '../../support/platforms/booted-machine.ts';
import {
  assertShown,
  manualBlock,
  password,
  skipWithoutRoot,
} from '../../support/platforms/host.ts';
import { buildPackage } from './debian-packages.ts';

const skip = skipWithoutRoot();
const { folder } = new Fixture({ after });

const install = manualBlock('start/install.md', 'apt install');
const setup = 'sudo godwit setup';
const asPlug = '-h 192.0.2.10 -u plug -P socket';

/** Boots a machine with the address that the manual's examples use. */
async function boot(): Promise<BootedMachine> {
  const machine = await BootedMachine.boot({ files: folder });
  return machine.setUp(() => machine.run('ip address add 192.0.2.10/32 dev lo'));
}

/** Starts Mosquitto with a private password file, a retained message and a queued one. */
async function startMosquitto(machine: BootedMachine): Promise<void> {
  await machine.run(`
    mosquitto_passwd -c -b /etc/mosquitto/passwd plug socket
    chown mosquitto /etc/mosquitto/passwd
    printf 'listener 1883\\npassword_file /etc/mosquitto/passwd\\n' > /etc/mosquitto/conf.d/house.conf
    chmod 644 /etc/mosquitto/conf.d/house.conf
    systemctl enable mosquitto; systemctl start mosquitto
    until mosquitto_sub ${asPlug} -i hub -c -q 1 -t door -E; do sleep 0.1; done
    mosquitto_pub ${asPlug} -q 1 -t door -m open
    mosquitto_pub ${asPlug} -q 1 -t hall -m 21 -r`);
}

async function expectMosquittosData(machine: BootedMachine): Promise<void> {
  assert.equal(await machine.run(`mosquitto_sub ${asPlug} -t hall -C 1 -W 60`), '21\n');
  assert.equal(
    await machine.run(`mosquitto_sub ${asPlug} -i hub -c -q 1 -t door -C 1 -W 60`),
    'open\n',
  );
}

suite('from the package to a house', { skip, concurrency: 2 }, () => {
  before(() => void buildPackage(folder));

  test('a new broker on a LAN: devices, the dashboard, a change and a renewal', async () => {
    await using machine = await boot();
    assertShown('start/install.md', 'apt install', await machine.run(install));
    await machine.followAndCompare('start/install.md', 'godwit probe');
    await machine.followAndCompare('start/setup.md', '--reach lan', 'secret\n');
    for (const text of ['mosquitto_pub', 'sudo cat', 'config check'])
      await machine.followAndCompare('start/setup.md', text);
    await machine.follow('start/setup.md', 'godwit pub');
    await assert.rejects(machine.run('mosquitto_pub -t a -m b'), /not authorised/);
    await machine.follow('guides/authentication.md', 'sudo godwit passwd', 'stove\n');
    await machine.run('until mosquitto_pub -u kitchen -P stove -t a -m b; do sleep 0.1; done');
    await machine.run('godwit ctl login --user ada', 'secret\n');
    assert.match(await machine.run('godwit ctl retained'), /\ntest /);

    const check = (): Promise<string> => machine.follow('start/setup.md', 'config check');
    await machine.run('godwit passwd -c -b /etc/godwit/users ada secret');
    assert.match(await check(), /is valid/);
    await machine.run('chmod 600 /etc/godwit/users');
    await assert.rejects(check(), /users.*EACCES.*godwit/);
    await machine.run('chmod 640 /etc/godwit/users; touch /var/lib/godwit/stray');
    await assert.rejects(check(), /cannot write \/var\/lib\/godwit\/stray; run chown/);

    await machine.run('godwit setup --renew --name 127.0.0.2');
    await machine.run(
      `until godwit probe -h 127.0.0.2 --cafile /etc/godwit/ca.pem --refused-ok; do :; done`,
    );
    // The same commands, completed by the three installed scripts.
    assert.match(await machine.run(`fish -c 'complete -C "godwit ctl unre"'`), /^unretain/);
    const bash =
      '. /usr/share/bash-completion/completions/godwit; COMP_WORDS=(godwit setup --tls o); COMP_CWORD=3; _godwit; echo $COMPREPLY';
    assert.equal(await machine.run(`bash -c '${bash}'`), 'own\n');
    const zsh =
      'compadd() { print -l -- $@[2,-1] }; autoload -U _godwit; words=(godwit sub --remove); CURRENT=3; _godwit';
    assert.equal(await machine.run(`zsh -fc '${zsh}'`), '--remove-retained\n');
  });

  test('beside Mosquitto, a failed setup blocks nothing, and the takeover keeps its data', async () => {
    await using machine = await boot();
    await startMosquitto(machine);
    await machine.run(install);
    // The service does not try again, or it would take the port when Mosquitto restarts.
    await machine.run('systemctl is-failed godwit');
    await assert.rejects(
      machine.follow('start/setup.md', '--reach lan', 'secret\n'),
      /another program listens there.*Mosquitto is running.*undone/s,
    );
    assert.equal(await machine.run('ls /etc/godwit'), 'godwit.toml\n');
    const questions = [
      ['Take over its', ''],
      ['administrator', 'ada'],
      ['with the machine', ''],
      ...password,
      ['daily backups', ''],
    ];
    assert.match(
      await machine.converse(setup, questions),
      /1 sessions, 1 subscriptions, 1 retained/,
    );
    await machine.run('! systemctl is-active mosquitto && ! systemctl is-enabled mosquitto');
    await expectMosquittosData(machine);
    await machine.run(`godwit pub ${asPlug} -V 311 -q 1 -r -t "$(printf 'cellar\\r')" -m 11`);
    await machine.run('until journalctl | grep "refused to publish.*cellar"; do sleep 0.1; done');
    await assert.rejects(
      machine.run(`mosquitto_sub ${asPlug} -t '#' -v -W 1`),
      /\nhall 21\nTimed out\n$/,
    );
  });

  test('a takeover that fails gives the house back to Mosquitto', async () => {
    await using machine = await boot();
    await startMosquitto(machine);
    await machine.run(install);
    const unit = '/usr/lib/systemd/system/godwit.service';
    await machine.run(`sed -i 's/ serve / serve --broken /' ${unit}; systemctl daemon-reload`);
    const takeOver = (): Promise<string> =>
      machine.followAndCompare('guides/migrate-from-mosquitto.md', '--mosquitto', 'secret\n');
    await assert.rejects(takeOver(), /did not start.*--broken.*undone/s);
    await machine.run('systemctl is-active mosquitto; systemctl is-enabled mosquitto');
    await machine.run(`sed -i 's/ --broken//' ${unit}`);
    await takeOver();
    await expectMosquittosData(machine);
  });

  test('a migration by hand, after the failed start of the package', async () => {
    await using machine = await boot();
    await startMosquitto(machine);
    await machine.run(install);
    const page = 'guides/migrate-from-mosquitto.md';
    await assert.rejects(
      machine.follow(page, 'godwit migrate'),
      /Fix this.*mosquitto\/passwd.*chgrp/s,
    );
    await machine.run('chgrp godwit /etc/mosquitto/passwd; chmod g+r /etc/mosquitto/passwd');
    await machine.follow(page, 'config check');
    await expectMosquittosData(machine);
  });
});
