export { kindOf, remoteSchemes } from './remotes/kinds.ts';
export type {
  BatchBounds,
  FlowContext,
  FlowRecord,
  Position,
  Refusal,
  RemoteConfig,
  RemoteKind,
  Role,
  Source,
  SourceRecord,
  Target,
} from './remotes/remote.ts';
export { RemoteError, type RemoteErrorKind } from './remotes/remote-error.ts';
