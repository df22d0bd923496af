/** All pages, grouped by the question that they answer. Each group is one entry of the menu. */

import type { ComponentType } from 'preact';
import type { IconName } from '../parts/icon.tsx';
import { isOpenToUser } from '../session.ts';
import { Activity } from './clients/activity.tsx';
import { ClientPage } from './clients/client.tsx';
import { Clients } from './clients/clients.tsx';
import { GroupPage } from './clients/group.tsx';
import { Refused } from './clients/refused.tsx';
import { SlowClients } from './clients/slow.tsx';
import { Subscriptions } from './clients/subscriptions.tsx';
import { Traffic } from './clients/traffic.tsx';
import { Cluster } from './health/cluster.tsx';
import { Overview } from './health/overview.tsx';
import { Problems } from './health/problems.tsx';
import { TenantPage } from './health/tenant.tsx';
import { lazyModule, onDemand } from './on-demand.tsx';
import { Live } from './topics/live.tsx';
import { Topics } from './topics/topics.tsx';

export interface PageEntry {
  readonly path: string;
  readonly title: string;
  readonly Component: ComponentType;
  /** The path of the list that leads to this page, if the page has no tab of its own. */
  readonly within?: string;
  /** The search box offers the page, although it has no tab. */
  readonly isOffered?: boolean;
}

export interface PageGroup {
  readonly title: string;
  readonly question: string;
  readonly icon: IconName;
  /** The menu leads to the first page. */
  readonly pages: readonly PageEntry[];
}

const manual = lazyModule(() => import('./manual/manual.tsx'));

export const groups: readonly PageGroup[] = [
  {
    title: 'Health',
    question: 'Is all well?',
    icon: 'overview',
    pages: [
      { path: '/', title: 'Overview', Component: Overview },
      { path: '/problems', title: 'Problems', Component: Problems },
      { path: '/cluster', title: 'Cluster', Component: Cluster },
    ],
  },
  {
    title: 'Clients',
    question: 'Who is connected?',
    icon: 'clients',
    pages: [
      { path: '/clients', title: 'Clients', Component: Clients },
      { path: '/client', title: 'Client', Component: ClientPage, within: '/clients' },
      { path: '/refused', title: 'Refused', Component: Refused },
      { path: '/slow', title: 'Slow clients', Component: SlowClients },
      { path: '/traffic', title: 'Traffic', Component: Traffic },
      { path: '/tenants', title: 'Tenants', Component: onDemand('Tenants') },
      { path: '/tenant', title: 'Tenant', Component: TenantPage, within: '/tenants' },
      {
        path: '/connect',
        title: 'Connect a device',
        Component: manual('ConnectDevice'),
        within: '/clients',
        isOffered: true,
      },
      {
        path: '/subscriptions',
        title: 'Subscriptions',
        Component: Subscriptions,
        within: '/clients',
        isOffered: true,
      },
      {
        path: '/group',
        title: 'Shared subscription',
        Component: GroupPage,
        within: '/clients',
      },
      {
        path: '/activity',
        title: 'Activity',
        Component: Activity,
        within: '/clients',
        isOffered: true,
      },
    ],
  },
  {
    title: 'Topics',
    question: 'What is being sent?',
    icon: 'topics',
    pages: [
      { path: '/topics', title: 'Topics', Component: Topics },
      { path: '/topic', title: 'Topic', Component: Topics, within: '/topics' },
      { path: '/live', title: 'Live', Component: Live, within: '/topics', isOffered: true },
      { path: '/streams', title: 'Streams', Component: onDemand('Streams') },
      { path: '/stream', title: 'Stream', Component: onDemand('StreamPage'), within: '/streams' },
      { path: '/schemas', title: 'Schemas', Component: onDemand('Schemas') },
      { path: '/schema', title: 'Schema', Component: onDemand('SchemaPage'), within: '/schemas' },
    ],
  },
  {
    title: 'Flows',
    question: 'Where does it go?',
    icon: 'flows',
    pages: [
      { path: '/flows', title: 'Flows', Component: onDemand('Flows') },
      { path: '/flow', title: 'Flow', Component: onDemand('FlowPage'), within: '/flows' },
      {
        path: '/flow-editor',
        title: 'Edit a flow',
        Component: onDemand('FlowEditor'),
        within: '/flows',
      },
      { path: '/queues', title: 'Queues', Component: onDemand('Queues') },
      { path: '/queue', title: 'Queue', Component: onDemand('QueuePage'), within: '/queues' },
    ],
  },
  {
    title: 'Access',
    question: 'Who may do what?',
    icon: 'access',
    pages: [
      { path: '/users', title: 'Users', Component: onDemand('Users') },
      { path: '/user', title: 'User', Component: onDemand('UserPage'), within: '/users' },
      { path: '/rule-sets', title: 'Rule sets', Component: onDemand('RuleSets') },
      {
        path: '/rule-set',
        title: 'Rule set',
        Component: onDemand('RuleSetPage'),
        within: '/rule-sets',
      },
      { path: '/explain', title: 'Permissions', Component: onDemand('Explain') },
      { path: '/bans', title: 'Bans', Component: onDemand('Bans') },
    ],
  },
  {
    title: 'Settings',
    question: 'How is it set up?',
    icon: 'configuration',
    pages: [
      { path: '/configuration', title: 'Configuration', Component: onDemand('Configuration') },
      { path: '/limits', title: 'Limits', Component: onDemand('Limits') },
      { path: '/client-limits', title: 'Client limits', Component: onDemand('ClientLimits') },
      { path: '/audit', title: 'Audit log', Component: onDemand('Audit') },
    ],
  },
  {
    title: 'Manual',
    question: 'How does it work?',
    icon: 'manual',
    pages: [{ path: '/manual', title: 'Manual', Component: manual('Manual') }],
  },
];

/** The pages of a group that have a tab. */
export function tabsOf({ pages }: PageGroup): readonly PageEntry[] {
  // A person who is confined to a tenant has no list of tenants, and gets the tenant's page instead.
  const hasTab = ({ path, within }: PageEntry): boolean =>
    within === undefined || (path === '/tenant' && !isOpenToUser('/tenants'));
  return pages.filter(page => hasTab(page) && isOpenToUser(page.path));
}
