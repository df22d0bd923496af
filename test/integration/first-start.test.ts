/** The log that docs/guides/migrate-from-mosquitto.md shows for a first start, without a container. */
import { test } from 'node:test';
import { mosquittoMissing } from '@godwit/testkit/mosquitto';
import { EmptyMachine } from '../support/empty-machine.ts';
import { skipWhereMissing } from '../support/installed.ts';
import { assertShown } from '../support/platforms/host.ts';

const skip = EmptyMachine.isPossible()
  ? skipWhereMissing(mosquittoMissing)
  : 'needs Linux namespaces';
const conf = '/mosquitto/config/mosquitto.conf';

test("the first start on Mosquitto's data logs what the guide shows", { skip }, async () => {
  await using machine = new EmptyMachine();
  await machine.must(`mkdir -p /mosquitto/config /mosquitto/data
    printf 'user root\\nlistener 1883\\nallow_anonymous true\\n' > ${conf}
    printf 'persistence true\\npersistence_location /mosquitto/data/\\n' >> ${conf}
    mosquitto -c ${conf} > /dev/null 2>&1 &
    until mosquitto_sub -i hub -c -q 1 -t door -E; do sleep 0.1; done
    mosquitto_pub -q 1 -r -t door -m open; kill $!; wait $!`);
  // The image runs this command.
  const log = await machine.must(`godwit serve --as-mosquitto -c ${conf} > /run/log 2>&1 &
    until grep -qs 'memory card' /run/log || ! kill -0 $!; do sleep 0.1; done
    kill $!; wait $!; cat /run/log`);
  assertShown('guides/migrate-from-mosquitto.md', 'compose logs', log);
});
