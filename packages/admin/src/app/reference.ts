/** Writes `docs/reference/api.md`: run as a program it replaces the page. */
import { writeFileSync } from 'node:fs';
import { type ApiRoute, apiPrefix, routeName } from '../http/route.ts';
import { routesBySubject } from '../routes/api-routes.ts';
import { eventRoutes } from '../routes/events/event-routes.ts';
import { FieldTables } from './field-tables.ts';
import { answerSchema, eventSchema, querySchema, schemaOf } from './json-schemas.ts';
import { conditionTexts, eventsSubject, permissionText } from './open-api.ts';

export const apiPage: URL = new URL('../../../../docs/reference/api.md', import.meta.url);

const opening = `# HTTP API

<!-- Generated: npm run generate -->

The [admin listener](../operate/monitoring.md) serves these routes below \`${apiPrefix}\`. To generate a client,
use the OpenAPI 3.1 document at \`${apiPrefix}/openapi.json\`. If you are new to the API, begin with [a first session](#a-first-session).
`;

const introduction = `## A first session

These commands publish a retained message with MQTT 5 properties, read it, remove it, and get an error.

\`\`\`console
$ curl -s http://127.0.0.1:9090/api/v1/messages --json '{"topic": "pump/set", "payload": "on", "qos": 1, "retain": true, "properties": {"responseTopic": "pump/reply", "userProperties": [["by", "anna"]]}}'
{"isWanted":false}
$ curl -s 'http://127.0.0.1:9090/api/v1/retained/message?topic=pump/set'
{"topic":"pump/set",…"payloadBase64":"b24=","userProperties":[["by","anna"]]}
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
that decodes \`%2F\`, write a name as \`@name=\` followed by its UTF-8 bytes in base64url. In a query, a bare \`+\` is a space, so
write the wildcards of a filter as \`%2B\` and \`%23\`.

Lists come in pages. With \`offset\`, each page walks the list from its start. To read a long list, ask
with \`cursor=start\`, then repeat the request with each answer's \`cursor\` until that is null. A cursor
works once, for five minutes, and the server keeps the latest 64. After a 409, continue with
\`cursor=start\` and the last \`next\` as \`offset\`.

A stored setting has an \`ETag\`, which a change may name in a header:

${Object.entries(conditionTexts)
  .map(([name, text]) => `- \`${name}\`: ${text}`)
  .join('\n')}

With [several homes](cluster.md#several-homes-in-the-api), the API answers for all of them. Items have the field
\`home\`, and an incomplete answer has \`missingHomes\`.

In the tables, \`?\` marks a field that may be absent, and \`[]\` the items of a list. The fields that many routes have are
only named there, and explained under [Common fields](#common-fields). Wall times are milliseconds
since 1970 unless the field's name has another unit. A later version may add fields to any response.
`;

/** The whole page. */
export function apiReference(): string {
  const firstPass = new FieldTables();
  pageWith(firstPass);
  return pageWith(new FieldTables(firstPass));
}

function pageWith(tables: FieldTables): string {
  const subjects = Object.entries<readonly ApiRoute[]>(routesBySubject);
  const streams = Object.entries(eventRoutes);
  const index = [
    ...subjects.map(([subject, all]) =>
      indexOf(
        subject,
        all.map(one => [routeName(one), one] as const),
      ),
    ),
    indexOf(eventsSubject, streams),
  ];
  const shown: ShownResponses = new Map();
  const routes = subjects.flatMap(([subject, all]) => [
    `## ${subject}\n`,
    ...all.flatMap(route => section(route, tables, shown)),
  ]);
  const events = streams.flatMap(([name, { summary, query, events }]) => [
    `### ${titleOf(name)}\n\n${summary} ${permissionText('read')}\n`,
    tables.of('Query', querySchema(query)),
    ...Object.entries(events).map(([event, data]) =>
      tables.of(`Event \`${event}\``, eventSchema(data)),
    ),
  ]);
  return [
    opening,
    '## All routes\n',
    ...index,
    introduction,
    ...routes,
    `## ${eventsSubject}\n`,
    ...events,
    ...tables.sharedSections(),
  ]
    .filter(Boolean)
    .join('\n');
}

/** The title of the first route that has shown a response, by its table. */
type ShownResponses = Map<string, string>;

const titleOf = (name: string): string => name.replace(/^\w+/, method => method.toUpperCase());
const linkTo = (name: string): string =>
  `[\`${titleOf(name)}\`](#${name
    .toLowerCase()
    .replace(' ', '-')
    .replace(/[^\w-]/g, '')})`;

/** One line for each route, with the first clause of its summary. */
function indexOf(
  subject: string,
  routes: readonly (readonly [name: string, { readonly summary: string }])[],
): string {
  const rows = routes.map(
    ([name, { summary }]) => `| ${linkTo(name)} | ${summary.split(/[.:;](?: |$)|, as `\{/)[0]} |\n`,
  );
  return `| ${subject} | |\n|---|---|\n${rows.join('')}`;
}

function section(route: ApiRoute, tables: FieldTables, shown: ShownResponses): string[] {
  const { summary, scope, query, body, conditions = [] } = route;
  const name = routeName(route);
  const headers = conditions.map(header => `\`${header}\``).join(' and ');
  const answer = answerSchema(route);
  const response = answer
    ? tables.of('Response', answer)
    : 'The response is 204, without content.\n';
  const first = shown.get(response);
  if (first === undefined && response.split('\n').length > 6) shown.set(response, name);
  return [
    `### ${titleOf(name)}\n\n${summary} ${permissionText(scope)}${headers && ` It honours ${headers}.`}\n`,
    query ? tables.of('Query', querySchema(query)) : '',
    body ? tables.of('Body', schemaOf(body)) : '',
    first ? `The response is like that of ${linkTo(first)}.\n` : response,
  ];
}

if (import.meta.main) writeFileSync(apiPage, apiReference());
