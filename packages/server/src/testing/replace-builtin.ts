/** Replaces exports of Node's own modules for one test, also where they are imported by name. */
import { syncBuiltinESMExports } from 'node:module';
import type { Fixture } from '@godwit/testkit/fixture';

/** @param module the default export of the module. Closing the fixture restores it. */
export function replaceBuiltin<T extends object>(
  fixture: Fixture,
  module: T,
  replacements: Partial<Record<keyof T, unknown>>,
): void {
  const assign = (values: object): void => {
    Object.assign(module, values);
    syncBuiltinESMExports();
  };
  const originals = Object.keys(replacements).map(name => [name, module[name as keyof T]]);
  fixture.defer(() => assign(Object.fromEntries(originals)));
  assign(replacements);
}
