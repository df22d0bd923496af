/**
 * Property names that the published client shortens, because a page's minifier cannot know that
 * they are internal. Every use of such a name in the package is renamed, so it must be neither
 * public, nor a member of a platform object, nor quoted; a test checks that.
 */
export const internalNames: readonly string[] = `
  adapter ask askFirst backlogs closeError current cut deliver dial follow hasMore hasRoom hasSlot
  inbox isAnswered isDoubtful isManual isReleased isRenewing isSent isSettled onAnswer onAuth
  onClosed onConnack onDown onLate onPacket onPublish onPubrel onReceive onSend onUp outbox peek
  pump putBack renew routes setBacklog skippedBytes throttle timer topicName unacked unanswered
  waiter wake wasSent whenIdle withdraw writtenAt
`
  .trim()
  .split(/\s+/);
