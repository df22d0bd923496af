/** Renders the configuration in use, or an annotated reference, as TOML. */

import { stringify } from 'smol-toml';
import type { Config } from './config.ts';
import { defaultConfig } from './config.ts';
import { fieldTexts } from './field-texts.ts';
import { expectation, rootNode, type SchemaNode, sectionOf } from './schema-node.ts';
import { shownConfig } from './shown-config.ts';

const columns = 96;

/** Renders a configuration with its defaults and without its secrets. */
export function configToml(config: Config): string {
  const shown = shownConfig(config);
  // A written `workSecondsMax` also decides when a stuck worker is disconnected. So a value that
  // only follows from `ackSeconds` must stay unwritten.
  const queues = shown.queues?.map((queue, at) => {
    const { ackSeconds, workSecondsMax } = config.queues![at];
    return ackSeconds === undefined ? queue : { ...queue, workSecondsMax };
  });
  return `${stringify({ ...shown, queues }).trimEnd()}\n`;
}

/** A starter file: every key commented out, with its default and description. */
export function referenceToml(): string {
  const tables = Object.entries(rootNode.properties ?? {}).map(([name, node]) => {
    if (node.enum !== undefined) return entry(name, node, node.description!);
    const section = sectionOf(name, node);
    const keys = section.keys.map(([key, child]) =>
      entry(key, child, child.description ?? fieldTexts[key] ?? ''),
    );
    // A table with required keys, or one that is off by default, must not stand there empty.
    const heading =
      node.properties === undefined || 'required' in node || !(name in defaultConfig)
        ? `# ${section.heading}`
        : section.heading;
    return `${comment(node.description ?? '')}${heading}\n\n${keys.join('\n')}`;
  });
  return tables.join('\n\n');
}

/** The whole schema, for editors and other programs. */
export function configJsonSchema(): object {
  return { $schema: 'https://json-schema.org/draft/2020-12/schema', ...rootNode };
}

function entry(key: string, node: SchemaNode, text: string): string {
  const bounds =
    node.type === 'integer' || node.enum || node.anyOf ? ` Expected: ${expectation(node)}.` : '';
  const value = node.default === undefined ? '' : ` ${JSON.stringify(node.default)}`;
  return `${comment(text.replaceAll('`', '') + bounds)}# ${key} =${value}\n`;
}

function comment(text: string): string {
  const lines: string[] = [];
  let line = '#';
  for (const word of text.split(' ')) {
    if (line.length + 1 + word.length > columns) {
      lines.push(line);
      line = '#';
    }
    line += ` ${word}`;
  }
  return `${[...lines, line].join('\n')}\n`;
}
