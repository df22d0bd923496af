/** Downloaded on demand: the pages that change the broker's setup, a topic's history, and decoders. */
export { Decoders } from '../live/decoders.ts';
export { Audit } from './audit.tsx';
export { Bans } from './bans.tsx';
export { ClientLimits } from './client-limits.tsx';
export { Configuration } from './configuration.tsx';
export { Explain } from './explain.tsx';
export { FlowPage } from './flow.tsx';
export { FlowEditor } from './flow-editor.tsx';
export { Flows } from './flows.tsx';
export { Limits } from './limits.tsx';
export { QueuePage, Queues } from './queues.tsx';
export { RuleSetPage } from './rule-set.tsx';
export { RuleSets } from './rule-sets.tsx';
export { SchemaPage, Schemas } from './schemas.tsx';
export { StreamPage, Streams } from './streams.tsx';
export { TopicHistory } from './topic-history.tsx';
export { Users } from './users.tsx';
