/**
 * Builds `@godwit/mqtt`: the client with the MQTT.js entry as its main entry. An npm alias can only
 * name a whole package, so this is the one that stands in for `mqtt`.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assembleClient } from './client-package.ts';
import { type Manifest, readManifest, version, writeManifest } from './workspace.ts';

const readme = `# @godwit/mqtt

The Godwit MQTT client with the API of MQTT.js 5. Install it under the name \`mqtt\`, and change no import:

\`\`\`sh
npm install mqtt@file:./godwit-mqtt-${version}.tgz
\`\`\`

[Coming from MQTT.js](docs/guides/coming-from-mqttjs.md) lists the differences.
`;

/** Writes the package into `folder`, which it creates. */
export async function assembleClientAsMqtt(folder: string): Promise<void> {
  await assembleClient(folder);
  const { exports, typesVersions, peerDependencies, peerDependenciesMeta, ...manifest } =
    readManifest(folder);
  const { mqttjs } = (typesVersions as Record<string, Record<string, string[]>>)['*'];
  const entries: object = { '.': exports!['./mqttjs'], './package.json': './package.json' };
  writeManifest(folder, {
    ...manifest,
    name: '@godwit/mqtt',
    description: 'The Godwit MQTT client with the API of MQTT.js, for use as an alias of mqtt',
    main: './cjs/dist/mqttjs.js',
    types: mqttjs[0],
    exports: entries as Manifest['exports'],
  });
  writeFileSync(join(folder, 'README.md'), readme);
}
