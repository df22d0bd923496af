/**
 * Every threshold by which the cluster finds a sick machine, with its reason. The aim is that the
 * other machines' clients are served again within 30 s, and that ordinary work sets nobody aside.
 * "The trials" are the faults of test/system/cluster/sick-faults.ts; bench/fleets.md has their results.
 */

export const judging = {
  /** The judge remembers its suspects for this long. */
  windowSeconds: 10,
  /** A suspect is set aside if it was found sick for most of the window. Only one machine can be. */
  lastingSeconds: 6,
  /** Shorter `lastingSeconds` by cause. Free space has no noise, and `unsteady` has already taken two absences. */
  soonerSeconds: { 'disk-full': 1, unsteady: 2 } as Readonly<Record<string, number | undefined>>,
  /** A machine returns once the others have needed it for this long. A report counts for 4 s. */
  neededSeconds: 5,
  /** The first probation is as long as the longest window of a measurement, so a lasting fault shows again. */
  probationSeconds: 30,
  /** Each relapse doubles the probation up to this. A hidden fault then harms clients twice an hour. */
  probationSecondsMax: 1_800,
  /** A relapse and an operator's overruling count for this long after a return: twice the longest probation. */
  memoryMs: 3_600_000,
} as const;

export const disk = {
  /** The pause between two test syncs, which are the only extra work that the measurements cause. */
  checkMs: 2_000,
  /** This many syncs in a row must be slow, because a healthy disk has single slow ones. */
  syncsKept: 3,
  /** A sync that takes this long is slow. A healthy cluster acknowledges in 4 to 24 ms, and the trials add 400 ms. */
  slowSyncMs: 200,
  /** A slow disk must take this many times as long as each other one, or moving its work would gain little. */
  slowFactor: 4,
  /** A disk call that takes this long counts as hung. It is half the time after which a home gives up on its disk. */
  hungSyncMs: 5_000,
} as const;

export const room = {
  /** A home reserves up to this much on each of its log servers, and refuses messages without it. */
  perHomeBytes: 400e6,
  /** A machine warns, or stays set aside, until it has this many times the needed room. So it does not flap. */
  margin: 1.25,
  /** The other machines must have this many times the needed room, or they would be full next. */
  othersFactor: 2,
  /** A machine warns a fifth of its disk before the homes lack room. On a large disk this is early enough. */
  warningBytesMax: 8_589_934_592,
} as const;

export const cpu = {
  /** A thread is judged by this many timers, one from each second. */
  samplesKept: 10,
  /** A thread is late if half of its timers are this late, or three are ten times as late. The trials pause it for 500 ms. */
  lateMs: 150,
  /** Replaces `lateMs` for the other nodes. The gap keeps an overload of all from singling one out. */
  punctualMs: 25,
  /** A thread that uses less CPU time than this in a second is not busy. A whole node at rest uses 30 ms. */
  idleMs: 10,
} as const;

export const link = {
  /** A link is judged by this many pings, one from each second. A ping is late after 200 ms, when TCP retransmits. */
  pingsKept: 20,
  /** A link lags if this many pings were late. With 25 % loss, 44 % of all round trips lose a packet. */
  latePingsMin: 4,
  /** One of this many newest pings must be late too, so that a short outage stops counting before it is judged. */
  recentPings: 4,
} as const;

/** A machine's line carries all its links. The measurements are from docs/adr/0063-bad-cables.md. */
export const line = {
  /** Late pings and traffic count for this long. That gives 60 pings for each link, from its two ends. */
  windowSeconds: 30,
  /** A link shares in the trouble of a line from this many late pings on. One short outage causes two. */
  latePingsMin: 3,
  /** A line is lossy if its average link stalls this often. We measured 2.5 with 2 % loss, and 8 with 10 %. */
  stallsMin: 5,
  /** A lossy line stalls this many times as often as other links. Each direction has at least one in this many stalls. */
  lossyFactor: 4,
  /**
   * With this many late pings on its average link, a lossy line breaks connections. A line that is late
   * without stalls is not lossy. We measured 10 with 10 % loss, and 30 with 25 %.
   */
  breakingPingsMin: 20,
  /** Of a bad link's ends, the one with this many more stalls elsewhere is blamed. One stall may be chance. */
  leadStalls: 2,
  /** A full line carries this part of its own peak and of the busiest machine's usual rate. We measured 0.86 to 1, mostly 0.95. */
  ceilingPart: 0.85,
  /** A line is also full if it is late in bursts of this many times the busiest machine's usual rate. */
  burstFactor: 2,
  /** No line is full below this rate in one direction. A machine at rest carries a steady 50 kB/s, which is no ceiling. */
  bytesPerSecondMin: 125_000,
} as const;

export const absence = {
  /** A node is unsteady if it falls silent again within this time of a return. One absence is a mere outage. */
  returnSeconds: 120,
  /** A node stays unsteady for this long after its return, so that an election cannot keep the decision from being stored. */
  unsteadySeconds: 15,
} as const;

/** For how long a machine that has stopped its log server tolerates each sign that the others need it. */
export const pauseSeconds = {
  /** No quorum is in sight. After an absence, a node needs some seconds to reach all log servers again. */
  withoutQuorum: 5,
  /** A home stores nothing. An election takes up to 9 s, and a takeover begins after 5 s. */
  withoutWrites: 15,
  /** A home does not serve, as when only a file log lacks a quorum. A home of 326,000 devices recovers in 28 s. */
  withoutService: 60,
  /** The decision is not stored, although the reports called for it. This allows for three elections. */
  withoutDecision: 30,
} as const;
