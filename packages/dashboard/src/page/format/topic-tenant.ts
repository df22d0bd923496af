/** Finds the tenant to which a topic belongs. */

/**
 * The longest mount point with which a topic begins; '' if there is none.
 * @param mountPoints those of the listeners, with `+` for each variable
 */
export function tenantOfTopic(topic: string, mountPoints: readonly string[]): string {
  const found = mountPoints.map(one => {
    const pattern = one.replace(/[$()*.?[\\\]^{|}]/g, '\\$&').replaceAll('+', '[^/$][^/]*');
    return new RegExp(`^${pattern}`).exec(topic)?.[0].length ?? 0;
  });
  return topic.slice(0, Math.max(0, ...found));
}
