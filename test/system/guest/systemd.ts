/** The real unit under systemd, with a disk that is too slow for the unit's start timeout. */
import { equal, match, rejects } from 'node:assert/strict';
import { Ledger } from './ledger.ts';
import { desk, runSteps } from './trial.ts';

const ledger = new Ledger('192.0.2.2');
const inGuest = (script: string): Promise<string> => desk.run('guest sh -e', script);
const show = (name: string): Promise<string> => inGuest(`systemctl show godwit -P ${name}`);
const limit = 'systemctl set-property godwit IOReadBandwidthMax=';

await runSteps(
  {
    async 'the service starts, and keeps within MemoryMax'() {
      await desk.run('guest tee /etc/systemd/system/godwit.service < distribution/godwit.service');
      await inGuest(`ln -sf /opt/godwit/node_modules/.bin/godwit /usr/local/bin
        cd /etc/systemd/system; mkdir -p godwit.service.d
        printf '[Service]\\nTimeoutStartSec=60\\nMemoryMax=256M\\n' > godwit.service.d/small.conf
        echo secret | godwit setup --service --reach lan --tls none --user ada`);
      await ledger.open();
      await ledger.fillMemory();
    },
    async 'a start that takes twice TimeoutStartSec is not cut short, and gets no clients'() {
      // `dd` drops the data from the kernel's cache, where the program stays.
      await inGuest(`systemctl stop godwit; sync; ${limit}'/dev/vda 100K'
        find /var/lib/godwit -type f -exec dd if={} iflag=nocache count=0 ';'
        systemctl start --no-block godwit`);
      await inGuest('sleep 120');
      match(await show('StatusText'), /^starting/);
      await rejects(desk.run('mosquitto_pub -h 192.0.2.2 -t hello -n'), /Connection refused/);
      await inGuest(`${limit}'/dev/vda 10G'; systemctl start godwit`);
      equal(await show('NRestarts'), '0\n');
    },
    'no acknowledged message is lost': () => ledger.check(),
    'the service stops': () => inGuest('systemctl stop godwit'),
  },
  'guest journalctl --unit godwit',
);
