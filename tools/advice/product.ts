/** The texts of all product sources, and which of them a command can reach through its code. */
import { posix } from 'node:path';
import type { Tree } from '../tidy/tree.ts';
import { type Declaration, type Module, readModule, type Text } from './declarations.ts';

const source = /^packages\/(?!testkit|simulator)[^/]+\/(src|bin)\/.*\.(tsx?|js)$/;
/** Tests, and the generators of the manual, which has its own checks. */
const unshipped = /\.test\.tsx?$|\/src\/(.*\/)?(testing\/|reference\.ts)/;

export class Product {
  readonly declarations: readonly Declaration[];
  readonly #tree: Tree;
  readonly #modules = new Map<string, Module>();
  readonly #uses = new Map<Declaration, (readonly Declaration[])[]>();

  constructor(tree: Tree) {
    this.#tree = tree;
    for (const [path, text] of tree) {
      if (source.test(path) && !unshipped.test(path))
        this.#modules.set(path, readModule(path, text));
    }
    for (const [path, { declarations }] of this.#modules) {
      const all = [...declarations.values()].flat();
      const files = all.flatMap(one => one.loads).map(specifier => this.#resolve(path, specifier));
      for (const one of all) {
        const named = [...one.names].map(name => this.#find(path, name));
        const loaded = files.flatMap(file =>
          [...one.properties].map(name => this.#find(file, name)),
        );
        this.#uses.set(
          one,
          [...named, ...loaded].filter(parts => parts.length > 0),
        );
      }
    }
    this.declarations = [...this.#uses.keys()];
  }

  /** The texts of everything that `godwit COMMAND ACTION` uses, directly or not. */
  textsOf(command: string, action: string): Text[] {
    const reached = new Set(
      this.#find(`packages/cli/src/commands/${command}.ts`, `${command}Command`),
    );
    const texts: Text[] = [];
    for (const one of reached) {
      if (one.action !== undefined && one.action !== action) continue;
      texts.push(...one.texts);
      for (const parts of this.#uses.get(one)!) {
        // The shared code of a group of actions serves only those actions.
        const actions = parts.flatMap(part => part.action ?? []);
        if (actions.length > 0 && !actions.includes(action)) continue;
        for (const part of parts) reached.add(part);
      }
    }
    return texts;
  }

  #find(path: string, name: string): readonly Declaration[] {
    const module = this.#modules.get(path);
    const origin = module?.imports.get(name);
    if (origin === undefined) return module?.declarations.get(name) ?? [];
    return this.#find(this.#resolve(path, origin[0]), origin[1]);
  }

  /** The path of an imported file; empty if it is not ours. */
  #resolve(from: string, specifier: string): string {
    if (specifier.startsWith('.')) return posix.join(from, '..', specifier);
    const [, name, entry] = /^@godwit\/([^/]+)(.*)/.exec(specifier) ?? [];
    const { exports } = JSON.parse(this.#tree.get(`packages/${name}/package.json`) ?? '{}');
    const file = exports?.[`.${entry}`]?.['godwit-source'];
    return typeof file === 'string' ? posix.join('packages', name, file) : '';
  }
}
