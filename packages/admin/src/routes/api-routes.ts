/** All routes of the API. Its types, its OpenAPI document and its reference derive from this table. */

import type { ApiRoute } from '../http/route.ts';
import { authenticatorRoutes } from './authenticator-routes.ts';
import { clientRoutes } from './client-routes.ts';
import { lastMessagesRoute } from './clients/last-messages-route.ts';
import { clusterRoutes } from './cluster-routes.ts';
import { deliveryRoutes } from './delivery-routes.ts';
import { diagnosisRoutes } from './diagnosis-routes.ts';
import { explainRoutes } from './explain-routes.ts';
import { flowRoutes } from './flow-routes.ts';
import { groupRoutes } from './group-routes.ts';
import { loginRoutes } from './login-routes.ts';
import { maintenanceRoutes } from './maintenance-routes.ts';
import { messageRoutes } from './message-routes.ts';
import { offlineRoute } from './offline-route.ts';
import { passwordRoute } from './password-route.ts';
import { queueRoutes } from './queue-routes.ts';
import { refusalRoutes } from './refusal-routes.ts';
import { retainedUndoRoutes } from './retained-undo-routes.ts';
import { serverRoutes } from './server-routes.ts';
import { banRoutes } from './settings/ban-routes.ts';
import { configRoutes } from './settings/config-routes.ts';
import { manyUsersRoute } from './settings/many-users-route.ts';
import { ruleSetRoutes } from './settings/rule-set-routes.ts';
import { schemaRoutes } from './settings/schema-routes.ts';
import { settingRoutes } from './settings/setting-routes.ts';
import { userCertificateRoutes } from './settings/user-certificate-routes.ts';
import { userCsvRoutes } from './settings/user-csv-routes.ts';
import { userRoutes } from './settings/user-routes.ts';
import { statsRoutes } from './stats-routes.ts';
import { streamRoutes } from './stream-routes.ts';
import { tenantRoutes } from './tenants/tenant-routes.ts';

/** The routes by their heading in the reference. */
export const routesBySubject = {
  'Signing in': [...loginRoutes, passwordRoute],
  'The server': [...serverRoutes, ...statsRoutes],
  'Cluster and maintenance': [...clusterRoutes, ...maintenanceRoutes],
  Clients: [...clientRoutes, offlineRoute, lastMessagesRoute, ...groupRoutes],
  Tenants: tenantRoutes,
  Troubleshooting: [...refusalRoutes, ...diagnosisRoutes, ...deliveryRoutes],
  Messages: [...messageRoutes, ...retainedUndoRoutes],
  Flows: flowRoutes,
  Streams: streamRoutes,
  'Work queues': queueRoutes,
  Users: [...userRoutes, manyUsersRoute, ...userCertificateRoutes, ...userCsvRoutes],
  'Access rules and bans': [
    ...ruleSetRoutes,
    ...banRoutes,
    ...explainRoutes,
    ...authenticatorRoutes,
  ],
  Schemas: schemaRoutes,
  Settings: [...settingRoutes, ...configRoutes],
};

export const apiRoutes: readonly ApiRoute[] =
  Object.values<readonly ApiRoute[]>(routesBySubject).flat();
