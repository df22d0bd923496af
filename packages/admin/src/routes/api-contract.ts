/**
 * The types of every request and response, derived from the table of routes. The dashboard and
 * `godwit ctl` call the API through them, so a wrong call does not compile.
 * See docs/adr/0069-api-contract.md.
 */
import type { z } from 'zod';
import type { routesBySubject } from './api-routes.ts';
import type { eventRoutes } from './events/event-routes.ts';

type Contract = NonNullable<
  (typeof routesBySubject)[keyof typeof routesBySubject][number]['contract']
>;
type Contracts = { [One in Contract as One['name']]: One };

type DeepReadonly<T> = T extends object ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> } : T;

/** The method and path of a route, as `get /clients/{clientId}`. */
export type RouteName = keyof Contracts;

/** The names in the braces of a path. */
export type ParamName<Path> = Path extends `${string}{${infer Name}}${infer Rest}`
  ? Name | ParamName<Rest>
  : never;

export type ApiQuery<Name extends RouteName> = DeepReadonly<Contracts[Name]['query']>;
export type ApiBody<Name extends RouteName> = DeepReadonly<Contracts[Name]['body']>;

type WithHomes<Answer> = Answer extends object
  ? Answer & { readonly missingHomes?: readonly number[] }
  : Answer;

/** The response of a route; undefined if it has no content. */
export type ApiAnswer<Name extends RouteName> = WithHomes<DeepReadonly<Contracts[Name]['answer']>>;

/** The routes that read a list. */
export type ListName = Extract<
  Contract,
  { name: `get ${string}`; answer: { items: readonly unknown[] } }
>['name'];

export type ApiItem<Name extends ListName> = DeepReadonly<
  Contracts[Name]['answer']['items'][number]
>;

type ParamsPart<Names extends string> = [Names] extends [never]
  ? { readonly params?: undefined }
  : { readonly params: Readonly<Record<Names, string | number>> };
type QueryPart<Query> =
  Partial<Query> extends Query ? { readonly query?: Query } : { readonly query: Query };
type BodyPart<Body> = undefined extends Body ? { readonly body?: Body } : { readonly body: Body };

/** The path parameters, the query and the body that a route takes. */
export type ApiRequest<Name extends RouteName> = ParamsPart<ParamName<Name>> &
  QueryPart<ApiQuery<Name>> &
  BodyPart<ApiBody<Name>>;

/** A client's arguments after the route's name. The request is optional if all its parts are. */
export type ApiArguments<Name extends RouteName, Options = unknown> =
  Partial<ApiRequest<Name>> extends ApiRequest<Name>
    ? [request?: ApiRequest<Name> & Options]
    : [request: ApiRequest<Name> & Options];

/** The method and path of a stream of server-sent events. */
export type StreamName = keyof typeof eventRoutes;
export type StreamQuery<Name extends StreamName> = Partial<
  z.output<(typeof eventRoutes)[Name]['query']>
>;
