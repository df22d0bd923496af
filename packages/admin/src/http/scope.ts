/** The rights that a token or a user can have. */

/** `metrics` allows scraping, `read` viewing and `write` changing. No scope implies another. */
export const scopes = ['metrics', 'read', 'write'] as const;

export type Scope = (typeof scopes)[number];
