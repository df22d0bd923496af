/**
 * Lets `ws` load inside an ES module bundle. `ws` is CommonJS and requires Node's built-in modules;
 * esbuild replaces `require` with a stub that throws unless a global `require` exists.
 */

/** Imports in progress that rely on the global `require`. */
let importsPending = 0;

/** Runs `load`. In a bundle, a global `require` for built-in modules exists until it is done. */
export async function importWithRequire<Module>(load: () => Promise<Module>): Promise<Module> {
  const isBundled = typeof require === 'function';
  if (!isBundled || (importsPending === 0 && 'require' in globalThis)) return load();
  importsPending += 1;
  Reflect.set(globalThis, 'require', requireBuiltin);
  try {
    return await load();
  } finally {
    importsPending -= 1;
    if (importsPending === 0) Reflect.deleteProperty(globalThis, 'require');
  }
}

function requireBuiltin(name: string): object {
  const builtin = process.getBuiltinModule(name);
  if (builtin === undefined) throw new Error(`cannot find module '${name}' in this bundle`);
  return builtin;
}
