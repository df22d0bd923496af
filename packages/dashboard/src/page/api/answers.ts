/** Response types of the HTTP API; see docs/reference/api.md. */

export type {
  Alarm,
  AuditEntry,
  ConfigReport,
  ConfigValue,
  Explanation,
  LimitAnswer as Limit,
  MeAnswer as Me,
  Page,
  RefusedAnswer,
  RetainedPreview,
  RetainedSummary,
  Sample,
  SessionAnswer as Session,
  StatusAnswer as Status,
  TopicLevel,
  UserAnswer as User,
  UserRight,
  UserRights,
} from '@godwit/admin';
export type {
  Attribute,
  Ban,
  GroupInfo as Group,
  InflightInfo as InflightMessage,
  MemberInfo as Member,
  QueuedInfo as QueuedMessage,
  SubscriptionInfo as Subscription,
} from '@godwit/broker';

export const banKinds = {
  clientId: 'Client identifier',
  username: 'User name',
  address: 'Address',
} as const;
