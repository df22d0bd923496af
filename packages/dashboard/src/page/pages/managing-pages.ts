/** Downloaded on demand: the pages that change the broker's setup, a topic's history, and decoders. */
export { Decoders } from '../live/decoders.ts';
export { Bans } from './access/bans.tsx';
export { Explain } from './access/explain.tsx';
export { RuleSetPage } from './access/rule-set.tsx';
export { RuleSets } from './access/rule-sets.tsx';
export { Users } from './access/users.tsx';
export { FlowPage } from './flows/flow.tsx';
export { FlowEditor } from './flows/flow-editor.tsx';
export { Flows } from './flows/flows.tsx';
export { QueuePage, Queues } from './flows/queues.tsx';
export { SchemaPage, Schemas } from './schemas/schemas.tsx';
export { Audit } from './settings/audit.tsx';
export { ClientLimits } from './settings/client-limits.tsx';
export { Configuration } from './settings/configuration.tsx';
export { Limits } from './settings/limits.tsx';
export { StreamPage, Streams } from './streams/streams.tsx';
export { TopicHistory } from './streams/topic-history.tsx';
