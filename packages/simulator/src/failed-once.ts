/** Regression seeds: each once found a fault in the broker, its engine or the model. */

export interface FailedOnce {
  readonly seed: number;
  readonly steps: number;
  readonly homes?: number;
  /** Default: the faults of a broker without further features. */
  readonly switches?: readonly string[];
}

/** The switches that most of these seeds had, without those in `off`. */
function allBut(...off: readonly string[]): string[] {
  return [
    ...['delays', 'rewrites', 'mount-points', 'stamps', 'schemas', 'rights', 'subscribers'],
    ...['queues', 'flows', 'streams', 'presence', 'alarms', 'crashes', 'disk-faults'],
    ...['restarts', 'calendar', 'exports', 'changes', 'delayed-syncs'],
  ].filter(name => !off.includes(name));
}

export const failedOnce: readonly FailedOnce[] = [
  // A session that got a message by two ways gave both the same packet identifier.
  { seed: 5, steps: 100 },
  { seed: 69, steps: 40 },
  // A 3.1.1 QoS 2 message that never got storage space counted as a duplicate when resent.
  { seed: 120, steps: 200 },
  // A will fired although its client's DISCONNECT was queued behind a packet waiting for the disk.
  { seed: 628, steps: 200 },
  // A retained message of 3.1 that found the disk full was acknowledged, and forgotten.
  { seed: 892, steps: 200 },
  // A 3.1.1 message that found the disk full was resent, and delivered twice.
  { seed: 7_001_470, steps: 200 },
  // A will that found the disk full was lost for durable sessions.
  { seed: 5_003_381, steps: 400 },
  // Deadlock: all clients waited for space that only their own queued acknowledgements could free.
  { seed: 6_000_027, steps: 10_000 },
  // A message was delivered although it had expired during the pause of a move.
  { seed: 81, steps: 200, homes: 3 },
  // A message that had waited for another home arrived with its full expiry interval.
  { seed: 172, steps: 200, homes: 3 },
  // Deadlock: after the pause of a move, a publisher's acknowledgements were no longer read.
  { seed: 272, steps: 200, homes: 3 },
  // Recovery ended a session and wrote its record again. Once its share had moved, no start succeeded.
  { seed: 326, steps: 200, homes: 3 },
  // A second crash forgot a packet identifier that the first recovery had found in a log entry.
  { seed: 504, steps: 200, homes: 3 },
  // A retained message that was fetched over a stalled link arrived with its full expiry interval.
  { seed: 1369, steps: 200, homes: 3 },
  // A session that moved during its search for retained messages got one of them twice.
  { seed: 59, steps: 200, homes: 5 },
  // The model missed the end of a blocked connection whose session had moved to another home.
  { seed: 813, steps: 200, homes: 3 },
  // A home did not start on a full disk, because another home had joined while it was down.
  { seed: 1589, steps: 200, homes: 3 },
  // A jump of the calendar made a message between two homes older, and a stream deleted it.
  {
    seed: 1865,
    steps: 200,
    homes: 3,
    switches: [
      'delays',
      'rewrites',
      'mount-points',
      'stamps',
      'schemas',
      'subscribers',
      'queues',
      'streams',
      'presence',
      'alarms',
      'crashes',
      'restarts',
      'calendar',
      'exports',
      'changes',
      'delayed-syncs',
      'stored-rights',
    ],
  },
  // After a jump of the calendar, a delayed message that had changed homes was due a year late.
  { seed: 14, steps: 200, homes: 3, switches: allBut('stamps', 'queues', 'crashes', 'restarts') },
  // A device stayed online for ever, because its share had moved without any stored data.
  { seed: 105, steps: 200, homes: 3, switches: allBut() },
  // On a full disk, a broker with a stream did not stop.
  {
    seed: 114,
    steps: 200,
    switches: allBut(
      'mount-points',
      'queues',
      'flows',
      'alarms',
      'crashes',
      'calendar',
      'exports',
      'changes',
    ),
  },
  // A QoS 0 message from another home overtook one that waited behind a will.
  {
    seed: 135,
    steps: 200,
    homes: 3,
    switches: allBut(
      'delays',
      'mount-points',
      'stamps',
      'schemas',
      'streams',
      'presence',
      'alarms',
      'calendar',
      'delayed-syncs',
    ),
  },
  // A home copied a user before the rule set of its group, and withdrew a subscription in between.
  { seed: 194, steps: 200, homes: 3, switches: [...allBut('mount-points'), 'stored-rights'] },
  // Another home's message came before a client's own limits were in force, and emptied its queue.
  { seed: 3951, steps: 200, homes: 3, switches: [...allBut('changes'), 'stored-rights'] },
  // A QoS 0 message that had waited for a move reached another home with its full expiry interval.
  {
    seed: 134,
    steps: 200,
    homes: 3,
    switches: [
      'delays',
      'rewrites',
      'mount-points',
      'stamps',
      'schemas',
      'rights',
      'flows',
      'streams',
      'presence',
      'alarms',
      'crashes',
      'disk-faults',
      'restarts',
      'calendar',
      'exports',
      'changes',
      'delayed-syncs',
      'stored-rights',
    ],
  },
  // The check of a work queue did not know that a job can time out on a frozen link.
  {
    seed: 446,
    steps: 200,
    homes: 3,
    switches: [
      ...allBut('rewrites', 'subscribers', 'disk-faults', 'calendar', 'delayed-syncs'),
      'stored-rights',
    ],
  },
  // The model expected a session to last that was refused just after the disk had got room.
  {
    seed: 753,
    steps: 200,
    switches: [
      'delays',
      'rewrites',
      'subscribers',
      'queues',
      'presence',
      'crashes',
      'disk-faults',
      'calendar',
      'exports',
      'changes',
      'delayed-syncs',
    ],
  },
  // A job went back and forth for ever between its group and a worker that had left another group.
  {
    seed: 662_271_050,
    steps: 80,
    switches: [
      'delays',
      'mount-points',
      'rights',
      'subscribers',
      'flows',
      'workers',
      'delayed-syncs',
      'every-home',
    ],
  },
  // A backlog read two jobs from the disk in turn, without end, for two workers that could take neither.
  {
    seed: 2009,
    steps: 20,
    switches: [
      ...['rewrites', 'rights', 'alarms', 'tuning', 'knobs', 'workers', 'meters'],
      ...['house', 'restarts', 'steady-homes'],
    ],
  },
  // A job that the known workers refused for its size was not kept for a home that was down.
  {
    seed: 1516783769,
    steps: 200,
    homes: 3,
    switches: [
      ...['delays', 'rewrites', 'mount-points', 'stamps', 'schemas', 'rights'],
      ...['subscribers', 'queues', 'flows', 'presence', 'alarms', 'tuning'],
      ...['knobs', 'autosave', 'workers', 'meters', 'house', 'crashes'],
      ...['disk-faults', 'restarts', 'calendar', 'reactions', 'exports', 'changes'],
      ...['stored-rights', 'balanced', 'every-home', 'slow-starts', 'suspensions', 'shortages'],
      ...['steady-homes'],
    ],
  },
  // A backlog was handed to a worker whose session had ended while its UNSUBSCRIBE waited.
  {
    seed: 93558480,
    steps: 200,
    homes: 3,
    switches: ['reactions', 'steady-homes', 'lags', 'knobs', 'default-policies'],
  },
  // A gap stayed open behind a search that waited for another home, whose calendar was behind too.
  {
    seed: 1599995343,
    steps: 200,
    homes: 3,
    switches: [
      ...['mount-points', 'rights', 'queues', 'alarms', 'autosave', 'workers', 'meters'],
      ...[
        'disk-faults',
        'calendar',
        'every-home',
        'suspensions',
        'default-policies',
        'full-queues',
      ],
    ],
  },
  // A gap stayed open, because nothing woke it when the search before it had ended.
  {
    seed: 1236972753,
    steps: 200,
    homes: 3,
    switches: [
      ...['rewrites', 'rights', 'subscribers', 'queues', 'presence', 'crashes', 'disk-faults'],
      ...['reactions', 'exports', 'delayed-syncs', 'balanced', 'shortages', 'full-queues'],
    ],
  },
  // The model never saw the end of a blocked connection on a home that had left the cluster.
  {
    seed: 182170360,
    steps: 200,
    homes: 3,
    switches: [
      ...['delays', 'mount-points', 'stamps', 'queues', 'flows', 'presence', 'tuning', 'autosave'],
      ...['workers', 'meters', 'house', 'crashes', 'disk-faults', 'restarts', 'calendar'],
      ...['exports', 'stored-rights', 'every-home', 'suspensions', 'full-queues', 'paced-windows'],
    ],
  },
  // The model counted the copy that had filled a gap against a later SUBSCRIBE.
  {
    seed: 510014552,
    steps: 200,
    homes: 1,
    switches: [
      ...['delays', 'stamps', 'knobs', 'autosave', 'crashes', 'restarts', 'calendar', 'exports'],
      ...['every-home', 'slow-starts', 'suspensions', 'shortages', 'default-policies'],
      ...['full-queues', 'paced-windows', 'overflows', 'pauses'],
    ],
  },
  // A worker that had unsubscribed while the log was full kept its unsent jobs.
  {
    seed: 7000547,
    steps: 200,
    homes: 1,
    switches: [
      ...[
        'rewrites',
        'mount-points',
        'stamps',
        'streams',
        'presence',
        'alarms',
        'knobs',
        'workers',
      ],
      ...[
        'meters',
        'house',
        'disk-faults',
        'restarts',
        'calendar',
        'reactions',
        'exports',
        'changes',
      ],
      ...['delayed-syncs', 'stored-rights', 'slow-starts', 'shortages', 'default-policies'],
      ...['full-queues', 'paced-windows'],
    ],
  },
  // After a move was called off, the copy of a full session counted as a subscriber with room.
  {
    seed: 1515385952,
    steps: 200,
    homes: 3,
    switches: [
      ...['stamps', 'subscribers', 'queues', 'presence', 'alarms', 'tuning', 'knobs', 'autosave'],
      ...['workers', 'crashes', 'disk-faults', 'reactions', 'delayed-syncs', 'balanced'],
      ...['every-home', 'suspensions', 'full-queues', 'paced-windows'],
    ],
  },
  // The check took jobs for waiting that a returning worker got again at the pace of its window.
  {
    seed: 8000139,
    steps: 200,
    switches: [
      ...['delays', 'rewrites', 'mount-points', 'stamps', 'schemas', 'rights', 'subscribers'],
      ...['queues', 'flows', 'presence', 'alarms', 'tuning', 'knobs', 'autosave', 'workers'],
      ...['meters', 'house', 'crashes', 'disk-faults', 'restarts', 'calendar', 'reactions'],
      ...['exports', 'changes', 'delayed-syncs', 'stored-rights', 'balanced', 'every-home'],
      ...['slow-starts', 'suspensions', 'shortages', 'default-policies', 'full-queues'],
      ...['paced-windows'],
    ],
  },
  // The removal of a delayed message reached the table before its publication reached the full disk.
  {
    seed: 12108894,
    homes: 3,
    steps: 200,
    switches: [
      ...['delays', 'rewrites', 'rights', 'subscribers', 'flows', 'streams', 'presence'],
      ...['alarms', 'tuning', 'knobs', 'workers', 'crashes', 'disk-faults', 'exports'],
      ...['changes', 'delayed-syncs', 'balanced', 'every-home', 'slow-starts', 'suspensions'],
      ...['shortages', 'default-policies', 'steady-homes', 'full-queues', 'paced-windows'],
    ],
  },
  // An UNSUBACK waited for room in the worker's queue, and its acknowledgements waited for the UNSUBACK.
  {
    seed: 1843254880,
    homes: 3,
    steps: 200,
    switches: [
      ...['delays', 'rewrites', 'streams', 'house', 'crashes', 'calendar', 'slow-starts'],
      ...['default-policies', 'full-queues', 'paced-windows', 'overflows'],
    ],
  },
  // A worker left during a split, and inherited the backlog although the group had other members.
  {
    seed: 12108809,
    homes: 3,
    steps: 200,
    switches: [
      ...['delays', 'rewrites', 'mount-points', 'stamps', 'schemas', 'rights'],
      ...['subscribers', 'queues', 'flows', 'presence', 'alarms', 'tuning'],
      ...['knobs', 'autosave', 'workers', 'meters', 'house', 'crashes'],
      ...['disk-faults', 'restarts', 'reactions', 'exports', 'changes', 'delayed-syncs'],
      ...[
        'stored-rights',
        'balanced',
        'every-home',
        'suspensions',
        'shortages',
        'default-policies',
      ],
      ...['full-queues', 'paced-windows'],
    ],
  },
  // A wrong rule outlasted the wait of a worker's begun QoS 2 jobs, which the check took for a loss.
  {
    seed: 9101068,
    steps: 200,
    switches: [
      ...['stamps', 'rights', 'flows', 'streams', 'presence', 'tuning'],
      ...['knobs', 'workers', 'meters', 'house', 'crashes', 'restarts'],
      ...['calendar', 'exports', 'changes', 'delayed-syncs', 'balanced', 'every-home'],
      ...[
        'suspensions',
        'shortages',
        'default-policies',
        'full-queues',
        'paced-windows',
        'overflows',
      ],
    ],
  },
  // A group's record was removed while a job waited for room to join its queue.
  {
    seed: 9101650,
    homes: 3,
    steps: 200,
    switches: [
      ...['delays', 'rewrites', 'stamps', 'queues', 'presence', 'tuning'],
      ...['workers', 'house', 'disk-faults', 'exports', 'balanced', 'default-policies'],
      ...['steady-homes', 'full-queues', 'paced-windows'],
    ],
  },
  // A new link erased its peer's members for a round trip, and a leaving worker inherited the backlog.
  {
    seed: 9201909,
    homes: 3,
    steps: 200,
    switches: [
      ...['rewrites', 'mount-points', 'stamps', 'schemas', 'rights', 'subscribers'],
      ...['queues', 'flows', 'tuning', 'autosave', 'workers', 'crashes'],
      ...['calendar', 'exports', 'changes', 'delayed-syncs', 'stored-rights', 'balanced'],
      ...[
        'every-home',
        'slow-starts',
        'suspensions',
        'shortages',
        'default-policies',
        'steady-homes',
      ],
      ...['full-queues', 'paced-windows', 'pauses'],
    ],
  },
  // After a power cut, a begun QoS 2 job waited for its slow worker, which the check took for a stall.
  {
    seed: 9300218,
    homes: 3,
    steps: 200,
    switches: [
      ...['delays', 'rewrites', 'mount-points', 'schemas', 'queues', 'flows'],
      ...['tuning', 'knobs', 'autosave', 'workers', 'meters', 'house'],
      ...['crashes', 'calendar', 'exports', 'delayed-syncs', 'balanced', 'every-home'],
      ...['slow-starts', 'shortages', 'default-policies', 'full-queues', 'paced-windows'],
    ],
  },
  // A publisher still paused for a delayed sync when the workers' rule went wrong.
  {
    seed: 9300555,
    steps: 200,
    switches: [
      ...['delays', 'rewrites', 'mount-points', 'stamps', 'schemas', 'rights'],
      ...['subscribers', 'queues', 'flows', 'streams', 'presence', 'alarms'],
      ...['workers', 'meters', 'restarts', 'calendar', 'reactions', 'changes'],
      ...['delayed-syncs', 'stored-rights', 'balanced', 'every-home', 'slow-starts', 'suspensions'],
      ...['shortages', 'database', 'full-queues', 'paced-windows', 'pauses'],
    ],
  },
  // A message was too large for a connection that had ended before its slow publisher saw the answer.
  {
    seed: 9300887,
    steps: 200,
    switches: [
      ...['delays', 'stamps', 'queues', 'flows', 'alarms', 'knobs'],
      ...['meters', 'house', 'calendar', 'delayed-syncs', 'balanced', 'slow-starts'],
      ...[
        'takeovers',
        'default-policies',
        'steady-homes',
        'full-queues',
        'paced-windows',
        'overflows',
      ],
    ],
  },
  // An overflow refused a subscriber's message because another home kept a copy of it for a group.
  {
    seed: 9301038,
    homes: 3,
    steps: 200,
    switches: [
      ...['delays', 'rewrites', 'mount-points', 'tuning', 'knobs', 'house'],
      ...['calendar', 'balanced', 'steady-homes', 'full-queues', 'paced-windows', 'overflows'],
    ],
  },
];
