/** Walks the syntax tree of an expression. */
import type { ASTNode } from '@marcbachmann/cel-js';
import type { FieldPath } from './variables.ts';

export const loopMacros: readonly string[] = ['all', 'exists', 'exists_one', 'map', 'filter'];
export const accessors: readonly string[] = ['.', '.?', '[]', '[?]'];

export function childrenOf(node: ASTNode): ASTNode[] {
  if (node.op === 'value' || node.op === 'id') return [];
  return [node.args].flat(2).filter(child => typeof child === 'object') as ASTNode[];
}

export function nodesOf(node: ASTNode): ASTNode[] {
  return [node, ...childrenOf(node).flatMap(nodesOf)];
}

/** The name of the function or macro that the node calls; empty for any other node. */
export function calledName(node: ASTNode): string {
  return node.op === 'call' || node.op === 'rcall' ? node.args[0] : '';
}

/**
 * Adds the path of each field that the expression reads to `found`.
 * @param bound the paths that variables stand for
 * @returns the paths that the expression's own value may come from
 */
export function findPaths(
  node: ASTNode,
  bound: ReadonlyMap<unknown, readonly FieldPath[]>,
  found: FieldPath[],
): readonly FieldPath[] {
  if (node.op === 'id') return bound.get(node.args) ?? [[node.args]];
  const [children, name] = [childrenOf(node), calledName(node)];
  const within = (child: ASTNode, scope = bound): readonly FieldPath[] =>
    findPaths(child, scope, found);
  if (node.op === 'rcall' && (name === 'bind' || loopMacros.includes(name))) {
    const [source, ...bodies] = name === 'bind' ? children.slice(2) : children.toSpliced(1, 1);
    const paths = within(source);
    const scope = new Map(bound).set(children[1]?.args, paths);
    const results = bodies.flatMap(body => within(body, scope));
    return name === 'filter' ? paths : results;
  }
  const inner = children.map(child => within(child));
  // Only the last two names of a path are ever compared, which also bounds the number of paths.
  const distinct = (paths: readonly FieldPath[]): FieldPath[] => [
    ...new Map(paths.map(path => [path.slice(-2).join('\0'), path.slice(-2)])).values(),
  ];
  if (!accessors.includes(node.op)) return distinct(inner.flat());
  const field =
    children[1] === undefined
      ? (node.args as unknown[])[1]
      : children[1].op === 'value' && children[1].args;
  if (typeof field !== 'string') return inner[0];
  const paths = inner[0].map(path => [...path, field]);
  found.push(...paths);
  return distinct(paths);
}

/**
 * Turns each whole number that stands in for a field, as in `coalesce(payload.?power, 0)`, into a
 * double. JSON's numbers are doubles, and InfluxDB allows a field only one type.
 */
export function matchDefaultsToFields(nodes: readonly ASTNode[]): void {
  for (const node of nodes) {
    const isDefault = ['coalesce', 'orValue'].includes(calledName(node));
    const choices = isDefault || node.op === '?:' ? childrenOf(node).slice(-2) : [];
    if (!choices.some(isFieldNumber)) continue;
    for (const choice of choices) {
      const literal = choice.op === '-_' ? childrenOf(choice)[0] : choice;
      if (literal.op === 'value' && typeof literal.args === 'bigint') {
        Object.assign(literal, { args: Number(literal.args) });
      }
    }
  }
}

/** Whether the value comes from the payload, and no function has converted it. */
function isFieldNumber(node: ASTNode): boolean {
  if (node.op === 'id') return ['payload', 'item'].includes(node.args);
  if (accessors.includes(node.op)) return isFieldNumber(childrenOf(node)[0]);
  const keepsType = ['', 'round', 'coalesce', 'orValue', 'double'].includes(calledName(node));
  return (
    keepsType &&
    childrenOf(node)
      .slice(node.op === '?:' ? 1 : 0)
      .some(isFieldNumber)
  );
}
