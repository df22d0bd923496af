/** The folder that the image, the Debian package and an install for systemd hold. */
import { cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { buildPackages } from './build-packages.ts';
import { bundleCommand } from './command-bundle.ts';
import { copyPackages } from './copy-packages.ts';
import { root, sayStep } from './workspace.ts';

/**
 * Writes the command `node_modules/godwit/bin/godwit.js` into `folder`, with everything that it can
 * load: nobody runs npm there to add an optional library.
 * @param extras more packages of this workspace, such as `@godwit/conformance`
 */
export async function assemble(folder: string, extras: readonly string[] = []): Promise<void> {
  buildPackages();
  sayStep('Copying the packages');
  rmSync(join(folder, 'node_modules'), { recursive: true, force: true });
  const names = ['godwit', ...extras];
  const manifests = copyPackages(names, folder, { optionalLibraries: true, declarations: false });
  await bundleCommand(join(folder, 'node_modules/godwit'));
  const commands = join(folder, 'node_modules/.bin');
  mkdirSync(commands);
  for (const { name, bin } of manifests.filter(manifest => names.includes(manifest.name))) {
    for (const [command, file] of Object.entries(bin ?? {}))
      symlinkSync(join('..', name, file), join(commands, command));
  }
  cpSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
}
