/** All pages, in the order of the navigation. */

import type { ComponentType } from 'preact';
import type { IconName } from '../parts/icon.tsx';
import { Activity } from './activity.tsx';
import { Bans } from './bans.tsx';
import { ClientPage } from './client.tsx';
import { ClientLimits } from './client-limits.tsx';
import { Clients } from './clients.tsx';
import { Cluster } from './cluster.tsx';
import { Configuration } from './configuration.tsx';
import { Explain } from './explain.tsx';
import { FlowPage } from './flow.tsx';
import { Flows } from './flows.tsx';
import { GroupPage } from './group.tsx';
import { Limits } from './limits.tsx';
import { Live } from './live.tsx';
import { Overview } from './overview.tsx';
import { Refused } from './refused.tsx';
import { SlowClients } from './slow.tsx';
import { Subscriptions } from './subscriptions.tsx';
import { Topic } from './topic.tsx';
import { Topics } from './topics.tsx';
import { Traffic } from './traffic.tsx';
import { Users } from './users.tsx';

export interface PageEntry {
  readonly path: string;
  readonly title: string;
  readonly icon: IconName;
  readonly Component: ComponentType;
  /** The parent navigation entry of a page that has no entry of its own. */
  readonly within?: string;
  /** The first of a group in the navigation. */
  readonly isApart?: boolean;
}

export const pages: readonly PageEntry[] = [
  { path: '/', title: 'Overview', icon: 'overview', Component: Overview },
  { path: '/clients', title: 'Clients', icon: 'clients', Component: Clients },
  { path: '/client', title: 'Client', icon: 'clients', Component: ClientPage, within: '/clients' },
  { path: '/topics', title: 'Topics', icon: 'topics', Component: Topics },
  { path: '/topic', title: 'Topic', icon: 'topics', Component: Topic, within: '/topics' },
  { path: '/live', title: 'Live', icon: 'live', Component: Live },
  {
    path: '/subscriptions',
    title: 'Subscriptions',
    icon: 'subscriptions',
    Component: Subscriptions,
  },
  {
    path: '/group',
    title: 'Shared subscription',
    icon: 'subscriptions',
    Component: GroupPage,
    within: '/subscriptions',
  },
  { path: '/slow', title: 'Slow clients', icon: 'slow', Component: SlowClients },
  { path: '/flows', title: 'Flows', icon: 'flows', Component: Flows },
  { path: '/flow', title: 'Flow', icon: 'flows', Component: FlowPage, within: '/flows' },
  { path: '/traffic', title: 'Traffic', icon: 'traffic', Component: Traffic },
  { path: '/refused', title: 'Refused', icon: 'warning', Component: Refused },
  { path: '/users', title: 'Users', icon: 'users', Component: Users, isApart: true },
  { path: '/bans', title: 'Bans', icon: 'bans', Component: Bans },
  { path: '/explain', title: 'Permissions', icon: 'access', Component: Explain },
  { path: '/limits', title: 'Limits', icon: 'limits', Component: Limits, isApart: true },
  {
    path: '/client-limits',
    title: 'Client limits',
    icon: 'limits',
    Component: ClientLimits,
    within: '/limits',
  },
  { path: '/cluster', title: 'Cluster', icon: 'cluster', Component: Cluster },
  { path: '/activity', title: 'Activity', icon: 'activity', Component: Activity },
  {
    path: '/configuration',
    title: 'Configuration',
    icon: 'configuration',
    Component: Configuration,
  },
];

export function pageAt(path: string): PageEntry | undefined {
  return pages.find(page => page.path === path);
}
