/** The API described for programs: OpenAPI 3.1, made from the routes themselves. */
import { z } from 'zod';
import { type ApiRoute, apiPrefix } from '../http/route.ts';
import { type Permission, scopesFor } from '../http/scope.ts';
import { apiRoutes } from '../routes/api-routes.ts';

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
            issues: { type: 'array', description: 'The invalid fields: `field` and `message`.' },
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

function operation({ path, summary, scope, query, body, bulk, answer }: ApiRoute): object {
  const inPath = Array.from(path.matchAll(/\{(\w+)\}/g), ([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: 'string' },
  }));
  const type = bulk === 'lines' ? 'application/x-ndjson' : 'application/json';
  return {
    summary,
    description: permissionText(scope),
    security: scope === 'none' ? [] : [{ token: [] }, { login: [] }, {}],
    parameters: [...inPath, ...queryParameters(query)],
    ...(body !== undefined && {
      requestBody: { required: true, content: { [type]: { schema: schemaOf(body) } } },
    }),
    responses: { ...success(answer), default: problem },
  };
}

function success(answer: z.ZodType | undefined): object {
  if (answer === undefined) return { '204': { description: 'Done' } };
  const schema = schemaOf(answer);
  return { '200': { description: 'As asked', content: { 'application/json': { schema } } } };
}

interface ObjectSchema {
  readonly properties?: Readonly<Record<string, object>>;
  readonly required?: readonly string[];
}

function queryParameters(query: z.ZodType | undefined): object[] {
  if (query === undefined) return [];
  const { properties = {}, required = [] } = schemaOf(query) as ObjectSchema;
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    in: 'query',
    required: required.includes(name),
    schema,
  }));
}

function schemaOf(type: z.ZodType): object {
  const { $schema: _, ...schema } = z.toJSONSchema(type, { io: 'input' });
  return schema;
}
