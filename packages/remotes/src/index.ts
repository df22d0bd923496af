/** Names for Godwit's own packages. Each driver loads its library only when a remote is opened. */

export { SharedCredentials } from './credentials/shared-credentials.ts';
export { isoTime } from './iso-time.ts';
export { mskRegion } from './kafka/msk-region.ts';
export { kindOf, remoteSchemes } from './kinds.ts';
export { libraryFault, needing } from './libraries.ts';
export { LinkSpeed, wireBytesOf } from './link-speed.ts';
export { isBridge, triesPrivate } from './mqtt/bridge-mode.ts';
export { mqttKind } from './mqtt/mqtt-kind.ts';
export {
  checksumOf,
  formatMark,
  hostStatePrefix,
  isExactlyOnce,
  isSealOf,
  lastNumberOfSiteId,
  type Mark,
  marksOf,
  numberOfSiteId,
  siteIdOf,
  viaProperty,
} from './mqtt/site-marks.ts';
export { hideSecret, readRemote } from './read-remote.ts';
export { asBuffer } from './record-encoding.ts';
export type {
  Backlog,
  BatchBounds,
  Blame,
  Detach,
  FlowContext,
  FlowRecord,
  LocalValue,
  Located,
  Outcome,
  Position,
  Refusal,
  RemoteConfig,
  RemoteKind,
  Review,
  Role,
  SharedCredential,
  Source,
  SourceRecord,
  Target,
  TargetOptions,
} from './remote.ts';
export { parseRemoteUrl } from './remote-address.ts';
export {
  isDoubtful,
  PartialWrite,
  RemoteError,
  type RemoteErrorKind,
  refusalsOf,
  toRemoteError,
} from './remote-error.ts';
export type { OAuthSettings, RemoteSettings } from './remote-settings.ts';
export { ServerWatch } from './server-watch.ts';
export { instantMs, readFormattedTime, readTime, type ShownTime } from './time-text.ts';
export { isTurnOver, nextTurn } from './turns.ts';
export { startsAtLatest } from './url-options.ts';
