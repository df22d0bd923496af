/** The place in a flow's `to`: text with expressions in braces. */
import { Expression, RuleSyntaxError } from './expression.ts';

export type Template = readonly (string | Expression)[];

/** A brace, or a string literal of CEL, in which braces do not count. */
const token = /[{}]|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'/g;

/**
 * @param offset where `text` starts in the value of `to`
 * @param hasItems the flow has `each`
 * @throws RuleSyntaxError
 */
export function parseTemplate(text: string, offset: number, hasItems: boolean): Template {
  const parts: (string | Expression)[] = [];
  let at = 0;
  for (let open = text.indexOf('{'); open !== -1; open = text.indexOf('{', at)) {
    const close = closingBrace(text, open);
    if (close === -1) throw new RuleSyntaxError('to', offset + open, 'this "{" is never closed');
    parts.push(text.slice(at, open));
    parts.push(new Expression('to', text.slice(open + 1, close), offset + open + 1, hasItems));
    at = close + 1;
  }
  return [...parts, text.slice(at)].filter(part => part !== '');
}

/** The place as kinds of remote see it: each expression is written `{}`. */
export function shapeOf(template: Template): string {
  return template.map(part => (typeof part === 'string' ? part : '{}')).join('');
}

function closingBrace(text: string, open: number): number {
  let depth = 0;
  for (const { 0: found, index } of text.slice(open).matchAll(token)) {
    if (found === '{') depth += 1;
    else if (found === '}') depth -= 1;
    if (depth === 0) return open + index;
  }
  return -1;
}
