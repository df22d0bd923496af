import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { routeName } from '../http/route.ts';
import { apiRoutes } from '../routes/api-routes.ts';
import { mergedRoute } from './merged-routes.ts';

test('every route is merged, unless the first home knows the whole answer', () => {
  const ofFirstHome = /^\w+ \/(log(in|out)|me|audit|cluster|flows|dead-letters)\b/;
  const others = apiRoutes
    .map(routeName)
    .filter(name => !mergedRoute(name) && !ofFirstHome.test(name));
  deepEqual(others, [
    'get /stats',
    'get /client-limits',
    'get /users',
    'get /rules',
    'get /config',
    'get /config/values',
  ]);
});
