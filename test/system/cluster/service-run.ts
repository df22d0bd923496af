/**
 * The Debian package's service under a real systemd: it founds a cluster, leaves it,
 * and joins it again. The other machines are plain processes at further loopback addresses.
 */
import { equal, match, rejects } from 'node:assert/strict';
import { BootedMachine } from '../../support/platforms/booted-machine.ts';
import { buildPackage } from '../install/debian-packages.ts';

/** @param folder an empty folder for the package */
export async function runService(folder: string): Promise<void> {
  buildPackage(folder);
  await using machine = await BootedMachine.boot({ files: folder });
  await machine.run('dpkg --install *.deb; godwit pub -t kept -m before -r -q 1');
  const founded = await machine.run('godwit cluster init --name a --address 127.0.0.1');
  match(founded, /waiting for 2 more machines/);
  match(await machine.run('godwit cluster init'), /stays as it is.\nRestarting the service/);
  const [join] = /godwit cluster join \S+/.exec(founded)!;
  const other = (name: string): string => `-c /var/lib/${name}/godwit.toml`;
  const start = (name: string, number: number): Promise<string> =>
    machine.run(`export GODWIT__ADMIN__PORT=909${number}
      ${join} ${other(name)} --name ${name} --address 127.0.0.${number}:${number}884 --no-start
      setsid godwit serve ${other(name)} > /run/${name}.log 2>&1 < /dev/null &`);
  const joined = (name: string): Promise<string> =>
    machine.run(`until grep -q 'this machine has joined' /run/${name}.log; do sleep 0.2; done`);
  await start('b', 2);
  await start('c', 3);
  await joined('c');
  await start('d', 4);
  await joined('d');
  match(await machine.run('godwit cluster leave'), /a has left the cluster/);
  await machine.run('! systemctl is-active godwit && ! systemctl is-enabled godwit');
  const [again] = /godwit cluster join \S+/.exec(
    await machine.run(`godwit cluster token ${other('b')}`),
  )!;
  // A refused join leaves a single broker running, with its own configuration.
  const config = '/etc/godwit/godwit.toml';
  await machine.run(`cp ${config} /run/left.toml; cat ${config}.1* > ${config}`);
  await machine.run('systemctl start godwit');
  await rejects(machine.run(`${again} --name b --address 127.0.0.1`), /has a machine b/);
  await machine.run('systemctl is-active godwit; godwit pub -t alone -m yes -q 1');
  await machine.run(`systemctl stop godwit; cat /run/left.toml > ${config}`);
  match(
    await machine.run(`${again} --name a --address 127.0.0.1`),
    /The service godwit is running/,
  );
  equal(await machine.run('godwit sub -t kept -C 1 -W 60'), 'before\n');
  equal(await machine.run(`stat -c '%a %U:%G' ${config}`), '640 root:godwit\n');
  equal(await machine.run('find /var/lib/godwit ! -user godwit'), '');
}
