/** Names for Godwit's own packages, which may change in any release. They also run in a browser. */

export {
  alarmCourse,
  lostAdvice,
  lostConnections,
  lostText,
  offlineDeliveryText,
  willWithdrawnText,
} from './wording/event-text.ts';
export { payloadContains, topicSearch } from './wording/search.ts';
