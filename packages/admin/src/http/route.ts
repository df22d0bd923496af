/** An API route: its path, its input and output schemas, and its required permission. */
import type { z } from 'zod';
import type { AdminSystem } from '../admin-system.ts';
import type { Caller } from './access.ts';
import type { AppParts, Call } from './app-parts.ts';
import type { Permission } from './scope.ts';

/** The path prefix of all API routes. */
export const apiPrefix = '/api/v1';

type Shape = z.ZodType;

export interface ApiRoute {
  readonly method: 'get' | 'post' | 'put' | 'patch' | 'delete';
  /** Below `/api/v1`, parameters in braces. */
  readonly path: string;
  readonly summary: string;
  readonly scope: Permission;
  readonly query: Shape | undefined;
  readonly body: Shape | undefined;
  /** The body may be large. With `lines` it is a list with one JSON value on each line. */
  readonly bulk?: 'json' | 'lines';
  /** The response schema; undefined for 204, no content. */
  readonly answer: z.ZodType | undefined;
  readonly run: (input: RouteInput, system: AdminSystem, parts: AppParts) => unknown;
}

export interface RouteInput<Q = unknown, B = unknown> {
  readonly params: Readonly<Record<string, string>>;
  /** Checked by the schema of the route. */
  readonly query: Q;
  readonly body: B;
  readonly caller: Caller;
  /** The raw request and the response headers. */
  readonly call: Call;
  /** Adds details to the request's audit entry. Never pass a secret. */
  note(details: Readonly<Record<string, unknown>>): void;
  /** Keeps the request out of the audit log, because it only tries something. */
  skipAudit(): void;
}

/** The type of a schema, with read-only lists. An object may have more fields than its schema names. */
type Described<T> = T extends readonly (infer Item)[]
  ? readonly Described<Item>[]
  : T extends object
    ? { readonly [Key in keyof T as string extends Key ? never : Key]: Described<T[Key]> } & object
    : T;
type Answer<A extends Shape> = Described<z.infer<A>>;

interface RouteInit<Q extends Shape, B extends Shape, A extends Shape> {
  readonly method: ApiRoute['method'];
  readonly path: string;
  readonly summary: string;
  readonly scope: Permission;
  readonly query?: Q;
  readonly body?: B;
  readonly bulk?: 'json' | 'lines';
  readonly answer?: A;
  run(
    input: RouteInput<z.infer<Q>, z.infer<B>>,
    system: AdminSystem,
    parts: AppParts,
  ): NoInfer<Answer<A> | Promise<Answer<A>>>;
}

/** Defines a route, and checks the input and the result of `run` against its schemas' types. */
export function route<Q extends Shape = Shape, B extends Shape = Shape, A extends Shape = Shape>(
  init: RouteInit<Q, B, A>,
): ApiRoute {
  const { query, body, answer, run } = init;
  return { ...init, query, body, answer, run: run as ApiRoute['run'] };
}

/** Identifies a route, as in `get /clients`. */
export function routeName({ method, path }: ApiRoute): string {
  return `${method} ${path}`;
}
