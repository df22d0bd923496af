/** The calls of the HTTP API that concern stored settings, and their responses. */
import type { Query } from '../format/query.ts';
import type { Page } from './answers.ts';
import { pathSegment } from './api.ts';
import { ApiError, request } from './request.ts';

/** A stored setting or a part of one. It has the keys of the matching TOML table. */
export type Document = Readonly<Record<string, unknown>>;

export type SettingKind = 'rule-sets' | 'flows' | 'streams' | 'queues' | 'schemas';

export interface Stored {
  /** Null unless the setting is stored. */
  readonly document: Document | null;
  readonly etag: string | null;
  /** File and line, if the setting comes from the configuration. */
  readonly place?: string | null;
}

export interface RuleSetSummary {
  readonly name: string;
  readonly description?: string | null;
  readonly ruleCount: number;
}

/** The users whom stored rules bind: all clients, only the stored users, or nobody. */
export type RulesApplyTo = 'all' | 'users' | 'none';

export interface AffectedClient {
  readonly clientId: string;
  readonly username: string | null;
  readonly isDisconnected: boolean;
  readonly lost: readonly { readonly action: string; readonly topic: string }[];
}

export interface Impact {
  readonly disconnected: number;
  readonly affected: number;
  /** The first hundred of the affected clients. */
  readonly clients: readonly AffectedClient[];
}

export interface Outcome {
  /** Present after a dry run of a rule set. */
  readonly impact?: Impact;
  readonly missingHomes?: readonly number[];
}

/** Names a setting in the version that the user edits. */
export interface Version {
  readonly kind: SettingKind;
  readonly name: string;
  /** Null for a new setting. */
  readonly etag: string | null;
}

function change(
  method: string,
  { kind, name, etag }: Version,
  dryRun: boolean,
  body?: Document,
): Promise<Outcome> {
  const headers = { [etag === null ? 'if-none-match' : 'if-match']: etag ?? '*' };
  const path = `/${kind}/${pathSegment(name)}`;
  return request<Outcome>(method, path, { query: { dryRun }, body, headers }).catch(error => {
    if (!(error instanceof ApiError && error.status === 412)) throw error;
    if (etag === null)
      throw new ApiError(412, '', [{ field: 'name', message: 'This name is taken.' }]);
    throw new ApiError(
      412,
      'Somebody has changed this since you opened it. Reload the page to see the change.',
    );
  });
}

export const settingsApi = {
  get: (kind: SettingKind, name: string, signal: AbortSignal) =>
    request<Stored>('GET', `/${kind}/${pathSegment(name)}`, { signal }),
  /** Never overwrites a version that the user has not seen. */
  put: (version: Version, document: Document, isDryRun = false) =>
    change('PUT', version, isDryRun, document),
  remove: (version: Version, isDryRun = false) => change('DELETE', version, isDryRun),
  ruleSets: (query: Query, signal: AbortSignal) =>
    request<Page<RuleSetSummary> & { appliesTo: RulesApplyTo }>('GET', '/rule-sets', {
      query,
      signal,
    }),
};
