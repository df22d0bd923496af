/** Resolves the topic aliases that a program assigns itself. */
export class TopicAliases {
  /** Topics by alias; at most 65,535. */
  readonly #topics: Map<number, string> = new Map();

  /** @throws Error for an invalid or unassigned alias */
  topicOf(topic: string, alias: number | undefined): string {
    if (alias === undefined) return topic;
    if (!Number.isInteger(alias) || alias < 1 || alias > 65_535) {
      throw new Error('Sending Topic Alias out of range');
    }
    if (topic !== '') this.#topics.set(alias, topic);
    const known = this.#topics.get(alias);
    if (known === undefined) throw new Error('Unregistered Topic Alias');
    return known;
  }
}
