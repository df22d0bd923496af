/** Turns a Mermaid flowchart of the manual into lines of text, because Mermaid itself is larger than the dashboard. */

const labelledNode = /(\w+)[[(]+("?)(.*?)\2[\])]+/g;
const edge = /^\s*(\w+) (<?)(?:-- (.+) -->|-\.?->(?:\|"?(.*?)"?\|)?) (\w+)$/gm;

/** One line for each arrow, such as `Publisher ── TLS ─▶ Door`. */
export function diagramLines(flowchart: string): string[] {
  const labels = new Map<string, string>();
  const bare = flowchart.replace(labelledNode, (_, name: string, _quote: string, label: string) => {
    labels.set(name, label.replace('<br>', ': ').replaceAll('<br>', ' '));
    return name;
  });
  return Array.from(bare.matchAll(edge), ([, from, back, before, after, to]) => {
    const note = before ?? after;
    const arrow = `${back ? '◀' : '─'}─${note ? ` ${note} ─` : ''}▶`;
    return `${labels.get(from) ?? from} ${arrow} ${labels.get(to) ?? to}`;
  });
}
