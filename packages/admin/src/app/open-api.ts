/** The API described for programs: OpenAPI 3.1, made from the routes themselves. */
import type { z } from 'zod';
import { type ApiRoute, apiPrefix } from '../http/route.ts';
import { type Permission, scopesFor } from '../http/scope.ts';
import type { StreamName } from '../routes/api-contract.ts';
import { apiRoutes } from '../routes/api-routes.ts';
import { eventRoutes } from '../routes/events/event-routes.ts';
import { answerSchema, eventSchema, type JsonSchema, schemaOf } from './json-schemas.ts';

export const conditionTexts = {
  'If-Match': 'The `ETag` that you have read. The response is 412 if it has changed since.',
  'If-None-Match': 'With `*`, the response is 412 if the name is taken.',
};

const security = [{ token: [] }, { login: [] }, {}];

const problem = {
  description: 'What is wrong',
  content: { 'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } } },
};

export function openApi(version: string): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const route of apiRoutes) {
    const path = `${apiPrefix}${route.path}`;
    paths[path] ??= {};
    paths[path][route.method] = operation(route);
  }
  for (const [name, stream] of Object.entries(eventRoutes))
    paths[name.replace('get ', apiPrefix)] = { get: streamOperation(stream) };
  return {
    openapi: '3.1.0',
    info: { title: 'Godwit', version, license: { name: 'Apache-2.0', identifier: 'Apache-2.0' } },
    paths,
    components: {
      securitySchemes: {
        token: { type: 'http', scheme: 'bearer' },
        login: { type: 'apiKey', in: 'cookie', name: 'godwit-9090' },
      },
      schemas: {
        Problem: {
          type: 'object',
          properties: {
            type: { type: 'string' },
            title: { type: 'string' },
            status: { type: 'integer' },
            detail: { type: 'string' },
            issues: {
              type: 'array',
              description: 'The invalid fields.',
              items: {
                type: 'object',
                properties: { field: { type: 'string' }, message: { type: 'string' } },
              },
            },
          },
        },
      },
    },
  };
}

/** Describes a route's required permission in one sentence. */
export function permissionText(permission: Permission): string {
  if (permission === 'none') return 'For everybody.';
  if (permission === 'known') return 'For any authenticated caller.';
  return `Scope: \`${scopesFor(permission).join('` or `')}\`.`;
}

function operation(route: ApiRoute): object {
  const { path, summary, scope, query, body, bulk, conditions = [] } = route;
  const inPath = Array.from(path.matchAll(/\{(\w+)\}/g), ([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: 'string' },
  }));
  const inHeaders = conditions.map(name => ({
    name,
    in: 'header',
    description: conditionTexts[name],
    schema: { type: 'string' },
  }));
  const types =
    bulk === 'lines' ? ['application/x-ndjson', 'application/json'] : ['application/json'];
  return {
    summary,
    description: permissionText(scope),
    security: scope === 'none' ? [] : security,
    parameters: [...inPath, ...queryParameters(query), ...inHeaders],
    ...(body !== undefined && {
      requestBody: {
        required: true,
        content: Object.fromEntries(types.map(type => [type, { schema: schemaOf(body) }])),
      },
    }),
    responses: { ...success(answerSchema(route)), default: problem },
  };
}

/** OpenAPI 3.1 cannot describe single events, so their schemas are in the extension `x-events`. */
function streamOperation({ summary, query, events }: (typeof eventRoutes)[StreamName]): object {
  const schemas = Object.entries(events).map(([name, data]) => [name, eventSchema(data)]);
  const stream = { schema: { type: 'string' }, 'x-events': Object.fromEntries(schemas) };
  return {
    summary,
    description: permissionText('read'),
    security,
    parameters: queryParameters(query),
    responses: {
      '200': { description: 'Server-sent events', content: { 'text/event-stream': stream } },
      default: problem,
    },
  };
}

function success(schema: JsonSchema | undefined): object {
  if (schema === undefined) return { '204': { description: 'Done' } };
  return { '200': { description: 'As asked', content: { 'application/json': { schema } } } };
}

function queryParameters(query: z.ZodType | undefined): object[] {
  if (query === undefined) return [];
  const { properties = {}, required = [] } = schemaOf(query);
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    in: 'query',
    required: required.includes(name),
    ...(schema.type === 'object' && { style: 'deepObject', explode: true }),
    schema,
  }));
}
