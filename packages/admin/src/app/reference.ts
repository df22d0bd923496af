/** Writes `docs/reference/api.md`: run as a program it replaces the page. */
import { writeFileSync } from 'node:fs';
import type { z } from 'zod';
import { type ApiRoute, apiPrefix, routeName } from '../http/route.ts';
import { routesBySubject } from '../routes/api-routes.ts';
import { eventRoutes } from '../routes/events/event-routes.ts';
import { answerSchema, eventSchema, type JsonSchema, schemaOf } from './json-schemas.ts';
import { conditionTexts, permissionText } from './open-api.ts';

export const apiPage: URL = new URL('../../../../docs/reference/api.md', import.meta.url);

const introduction = `# HTTP API

<!-- Generated: npm run generate -->

The [admin listener](../operate/monitoring.md) serves these routes below \`${apiPrefix}\`. To generate a client,
use the OpenAPI 3.1 document at \`${apiPrefix}/openapi.json\`.

## A first session

These commands publish a retained message with MQTT 5 properties, read it, remove it, and get an error.

\`\`\`console
$ curl -s http://127.0.0.1:9090/api/v1/messages --json '{"topic": "pump/set", "payload": "on", "qos": 1, "retain": true, "properties": {"responseTopic": "pump/reply", "userProperties": [["by", "anna"]]}}'
{"isWanted":false}
$ curl -s 'http://127.0.0.1:9090/api/v1/retained/message?topic=pump/set'
{"topic":"pump/set",…"payloadBase64":"b24="}
$ curl -s -X DELETE 'http://127.0.0.1:9090/api/v1/retained?filter=pump/%23'
{"removed":1}
$ curl -s http://127.0.0.1:9090/api/v1/clients/pump
{…"status":404,"detail":"there is no session of the client \\"pump\\""}
\`\`\`

## Rules for all routes

If the listener has tokens, send \`Authorization: Bearer TOKEN\` with a token that has the route's scope.
Errors are \`application/problem+json\`, with the cause in \`detail\` and the invalid fields in \`issues\`.

| Status | Meaning |
|---|---|
| 400 | The request is not valid. |
| 401, 403 | The token is missing or wrong, or lacks the scope. |
| 404 | There is no such resource. |
| 409 | The broker's state or configuration does not allow the request. |
| 412 | The resource has changed since you read it. |
| 413, 415 | The body is too large, or is not JSON. |
| 429 | There are too many requests. |
| 503 | The broker is starting, or cannot do this now. Try again. |

Changes with a login's cookie must come from the listener's own pages, so a proxy must forward
\`Host\`. \`${apiPrefix}/mqtt\` offers MQTT over WebSocket, for client identifiers that start with the
\`clientIdPrefix\` of \`GET /me\`. Subscribing needs \`read\`; publishing and shared subscriptions need
\`write\`.

Alarms, refusals and login verdicts have [codes](codes.md). Let scripts test those, and not the sentences.

Percent-encode names in a path. URLs drop the names \`.\` and \`..\`, so write them as \`@.\` and \`@..\`. Behind a proxy
that decodes \`%2F\`, write a name as \`@name=\` followed by its UTF-8 bytes in base64url.

Lists come in pages. With \`offset\`, each page walks the list from its start. To read a long list, ask
with \`cursor=start\`, then repeat the request with each answer's \`cursor\` until that is null. A cursor
works once, for five minutes, and the server keeps the latest 64. After a 409, continue with
\`cursor=start\` and the last \`next\` as \`offset\`.

With [several homes](cluster.md#several-homes-in-the-api), the API answers for all of them. Items have the field
\`home\`, and an incomplete answer has \`missingHomes\`.

In the tables, \`?\` marks a field that may be absent, and \`[]\` the items of a list. Wall times are milliseconds
since 1970 unless the field's name has another unit. A later version may add fields to any response.
`;

/** The whole page. */
export function apiReference(): string {
  const shown: ShownTables = new Map();
  const routes = Object.entries(routesBySubject).flatMap(([subject, all]) => [
    `## ${subject}\n`,
    ...all.flatMap(route => section(route, shown)),
  ]);
  const streams = Object.entries(eventRoutes).flatMap(([name, { summary, query, events }]) => [
    `### ${titleOf(name)}\n\n${summary} ${permissionText('read')}\n`,
    ...table('Query', queryRows(query)),
    ...Object.entries(events).flatMap(([event, data]) =>
      table(`Event \`${event}\``, rowsOf(eventSchema(data))),
    ),
  ]);
  return [introduction, ...routes, '## Server-sent events\n', ...streams].join('\n');
}

/** The title of the first route that has shown a response, by the rows of its table. */
type ShownTables = Map<string, string>;

const titleOf = (name: string): string => name.replace(/^\w+/, method => method.toUpperCase());

function section(route: ApiRoute, shown: ShownTables): string[] {
  const { summary, scope, query, body, conditions = [] } = route;
  const title = titleOf(routeName(route));
  return [
    `### ${title}\n\n${summary} ${permissionText(scope)}\n`,
    ...table(
      'Header',
      conditions.map(name => `| \`${name}?\` | string | ${conditionTexts[name]} |`),
    ),
    ...table('Query', query ? queryRows(query) : []),
    ...(body ? content('Body', schemaOf(body)) : []),
    ...response(title, answerSchema(route), shown),
  ];
}

function response(title: string, schema: JsonSchema | undefined, shown: ShownTables): string[] {
  if (schema === undefined) return ['The response is 204, without content.\n'];
  const rows = rowsOf(schema);
  const first = shown.get(rows.join());
  if (first !== undefined) return [`The response has the same fields as that of \`${first}\`.\n`];
  if (rows.length > 3) shown.set(rows.join(), title);
  return content('Response', schema);
}

function content(heading: string, schema: JsonSchema): string[] {
  const rows = rowsOf(schema);
  if (rows.length > 0) return table(heading, rows);
  return [`${`${heading}: ${typeOf(schema)}. ${schema.description ?? ''}`.trim()}\n`];
}

function table(heading: string, rows: readonly string[]): string[] {
  return rows.length === 0
    ? []
    : [`| ${heading} | Type | Meaning |\n|---|---|---|\n${rows.join('\n')}\n`];
}

function queryRows(query: z.ZodType): string[] {
  return rowsOf({ ...schemaOf(query, 'output'), required: schemaOf(query).required });
}

/** One row for each field of a schema, including the nested fields. */
function rowsOf({ properties = {}, required, items, anyOf }: JsonSchema, path = ''): string[] {
  if (anyOf) return anyOf.flatMap(one => rowsOf(one, path));
  if (items) return rowsOf(items, `${path}[]`);
  return Object.entries(properties).flatMap(([key, field]) => {
    const name = path === '' ? key : `${path}.${key}`;
    const mark = required?.includes(key) ? '' : '?';
    const usual = 'default' in field ? ` Default: \`${JSON.stringify(field.default)}\`.` : '';
    return [
      `| \`${name}${mark}\` | ${typeOf(field)} | ${field.description ?? ''}${usual} |`,
      ...rowsOf(field, name),
    ];
  });
}

function typeOf(schema: JsonSchema): string {
  const { type = 'any', anyOf, items, additionalProperties: values } = schema;
  const words = 'const' in schema ? [schema.const] : schema.enum;
  if (words) return words.map(word => `\`${String(word)}\``).join(', ');
  if (anyOf) return anyOf.map(typeOf).join(' or ');
  if (items) return `array of ${typeOf(items)}`;
  return values && typeOf(values) !== 'any'
    ? `map of ${typeOf(values)}`
    : [type].flat().join(' or ');
}

if (import.meta.main) writeFileSync(apiPage, apiReference());
