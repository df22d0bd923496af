/**
 * Merges configuration sources in layers and records each value's origin. Validation is in
 * `checkConfig`.
 */
import { parse, TomlError } from 'smol-toml';
import { ConfigError, type ConfigIssue, type Fault } from './config-error.ts';
import type { Path } from './schema-node.ts';
import { textPosition } from './toml/text-position.ts';
import { pathKey, tomlLines } from './toml/toml-lines.ts';

type Table = Record<string, unknown>;

/** Where a value came from. */
interface Origin {
  /** The origin as an error shows it. */
  readonly place: string;
  /** The line in the file, counted from 1. */
  readonly line?: number;
}

export class Layers {
  readonly value: Table;
  /** Errors found while merging the layers. */
  readonly issues: ConfigIssue[];
  /** Whether the file is a `mosquitto.conf`, which keeps Mosquitto's meaning. */
  isConverted = false;
  readonly #origins: Map<string, Origin>;
  readonly #isList: (path: Path) => boolean;
  #file = { name: '', text: '' };

  /** @param isList whether the key at a path takes a list */
  constructor(isList: (path: Path) => boolean = () => false) {
    this.#isList = isList;
    this.value = {};
    this.issues = [];
    this.#origins = new Map();
  }

  /**
   * Adds a file as the first layer.
   * @param linesBefore the lines of the file before `text`, if that is only a part of it
   * @throws ConfigError if it is not valid TOML
   */
  addFile(name: string, text: string, linesBefore = 0): void {
    try {
      Object.assign(this.value, parse(text));
    } catch (error) {
      if (!(error instanceof TomlError)) throw error;
      const [reason] = error.message.replace(/^Invalid TOML document: /, '').split('\n');
      throw new ConfigError([
        {
          place: `${name}:${linesBefore + error.line}:${error.column}`,
          message: `not TOML: ${reason}`,
        },
      ]);
    }
    this.#file = { name, text };
    for (const [key, line] of tomlLines(text))
      this.#origins.set(key, { place: `${name}:${linesBefore + line}`, line });
  }

  /** Notes that the file was converted, and makes it as a whole the origin of all values so far. */
  markAsConverted(): void {
    this.isConverted = true;
    for (const key of this.#origins.keys()) this.#origins.set(key, { place: this.#file.name });
  }

  /** Sets one value, creating missing parent tables and list items. */
  set(path: Path, value: unknown, place: string): void {
    let parent: unknown = this.value;
    for (const [index, step] of path.entries()) {
      if (typeof parent !== 'object' || parent === null) return;
      if (Array.isArray(parent) && Number(step) > parent.length) {
        const list = path.slice(0, index).join('.');
        const message = `${list} has no item ${step}; expected at most ${parent.length}`;
        this.issues.push({ place, message });
        return;
      }
      const table = parent as Table;
      if (index === path.length - 1) table[step] = value;
      else if (!Object.hasOwn(table, step)) {
        // Without a written listener, the default one is the first.
        const items = step === 'listeners' && index === 0 ? [{}] : [];
        table[step] = this.#isList(path.slice(0, index + 1)) ? items : {};
      }
      parent = table[step];
    }
    this.#origins.set(pathKey(path), { place });
  }

  /** Where each value came from, by its key, as `limits.inflightMax`. */
  places(): ReadonlyMap<string, string> {
    return new Map(
      Array.from(this.#origins, ([key, { place }]) => [key.replaceAll('\0', '.'), place]),
    );
  }

  /** Like {@link placeOf}, with the line and column of the character at `offset` in the value. */
  placeIn(path: Path, offset?: number): string {
    const { place, line = 0 } = this.#originOf(path);
    if (offset === undefined) return place;
    const { name, text } = this.#file;
    const position = line > 0 ? textPosition(text, line, path.at(-1)!, offset) : null;
    return position === null ? `${place}, character ${offset + 1}` : `${name}:${position}`;
  }

  /** Where the value at `path`, or the nearest table around it, came from. */
  placeOf(path: Path): string {
    return this.#originOf(path).place;
  }

  /** The issue for a fault whose message is worded to follow the key at `path`. */
  issueAt(path: Path, { message, systemCode }: Fault): ConfigIssue {
    const issue = { place: this.placeOf(path), message: `${path.join('.')} ${message}` };
    return systemCode === undefined ? issue : { ...issue, systemCode };
  }

  #originOf(path: Path): Origin {
    for (let length = path.length; length > 0; length--) {
      const origin = this.#origins.get(pathKey(path.slice(0, length)));
      if (origin !== undefined) return origin;
    }
    return { place: 'configuration' };
  }
}
