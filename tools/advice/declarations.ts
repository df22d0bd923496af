/** Reads a source file into its top-level declarations, with their texts and the names they use. */
import { type Node, parseSync, visitorKeys } from 'oxc-parser';

/** Stands for an expression within a text. */
const unknown = '…';

/** A string, a template, a sum of those, or a piece of JSX text. */
export interface Text {
  readonly path: string;
  readonly text: string;
}

/** A declaration, or the part of one that defines an action such as `backup` of `godwit store`. */
export interface Declaration {
  readonly action?: string;
  readonly texts: Text[];
  /** The variables that it uses. */
  readonly names: Set<string>;
  /** The properties that it reads or defines. */
  readonly properties: Set<string>;
  /** The specifiers of its `import()` calls. */
  readonly loads: string[];
}

export interface Module {
  readonly declarations: ReadonlyMap<string, readonly Declaration[]>;
  /** The origin of each imported or re-exported name. */
  readonly imports: ReadonlyMap<string, readonly [specifier: string, name: string]>;
}

export function readModule(path: string, source: string): Module {
  const declarations = new Map<string, Declaration[]>();
  const imports = new Map<string, [string, string]>();
  for (const statement of parseSync(path, source, { astType: 'js' }).program.body) {
    if ('specifiers' in statement && statement.source) {
      for (const one of statement.specifiers) {
        const here = 'exported' in one ? one.exported : one.local;
        const there = 'imported' in one ? one.imported : one.local;
        imports.set(nameOf(here), [statement.source.value, nameOf(there)]);
      }
      continue;
    }
    const node = ('declaration' in statement && statement.declaration) || statement;
    for (const one of node.type === 'VariableDeclaration' ? node.declarations : [node]) {
      const name = 'id' in one ? nameOf(one.id) : '';
      declarations.set(name, [...(declarations.get(name) ?? []), ...partsOf(one, path, source)]);
    }
  }
  return { declarations, imports };
}

function partsOf(root: Node, path: string, source: string, action?: string): Declaration[] {
  const own: Declaration = {
    action,
    texts: [],
    names: new Set(),
    properties: new Set(),
    loads: [],
  };
  const parts = [own];
  const code = ({ start, end }: Node): string => source.slice(start, end);
  const mayHaveActions = action === undefined && /\.command\(|CtlCommand/.test(code(root));
  const textOf = (node: Node): string => {
    if (node.type === 'Literal') return String(node.value);
    if (node.type === 'JSXText') return node.value.replace(/\s+/g, ' ');
    if (node.type === 'BinaryExpression' && node.operator === '+')
      return textOf(node.left) + textOf(node.right);
    if (node.type === 'TemplateLiteral') {
      node.expressions.forEach(visit);
      return node.quasis.map(({ value }) => value.cooked).join(unknown);
    }
    visit(node);
    return unknown;
  };
  const visit = (node: Node | null | undefined): void => {
    if (!node || (node.type.startsWith('TS') && !('expression' in node))) return;
    const inner = mayHaveActions ? actionOf(node, code(node)) : undefined;
    if (inner !== undefined) parts.push(...partsOf(node, path, source, inner));
    else if (isText(node)) own.texts.push({ path, text: textOf(node) });
    else if (node.type === 'Identifier') own.names.add(node.name);
    else if (node.type === 'ImportExpression') own.loads.push(textOf(node.source));
    // Such advice asks first whether the running command has the option.
    else if (node.type === 'ConditionalExpression' && code(node).startsWith('flags.includes('))
      visit(node.alternate);
    else {
      for (const key of visitorKeys[node.type]) {
        const { [key]: child, computed } = Object(node);
        if (!computed && (key === 'key' || key === 'property')) own.properties.add(nameOf(child));
        else if (Array.isArray(child)) child.forEach(visit);
        else visit(child);
      }
    }
  };
  visit(root);
  return parts;
}

/** The action that a `CtlCommand`, or a statement such as `add('check <file>', …)`, defines. */
function actionOf({ type }: Node, code: string): string | undefined {
  const start =
    type === 'ExpressionStatement'
      ? /^[\w\s.(]*\(\s*'([a-z][\w-]*)/
      : /^(?:\w+\()?\{\s*usage: '([\w-]+)/;
  return start.exec(code)?.[1];
}

function isText(node: Node): boolean {
  if (node.type === 'Literal') return typeof node.value === 'string';
  if (node.type === 'BinaryExpression') return node.operator === '+';
  return node.type === 'TemplateLiteral' || node.type === 'JSXText';
}

function nameOf(node: Node | null): string {
  return node?.type === 'Identifier' ? node.name : '';
}
