/** The rights that a token or a user can have. */

/** `metrics` is for scraping, `read` for looking, `write` for changing; each is for itself. */
export const scopes = ['metrics', 'read', 'write'] as const;

export type Scope = (typeof scopes)[number];
