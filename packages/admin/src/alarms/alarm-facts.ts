/** The fields that say what an alarm concerns, and the shape of a row in the tables of codes. */

/** All fields of all codes. `docs/reference/codes.md` says which fields each code has. */
export interface AlarmFields {
  readonly node: string;
  /** A second node, which `node` differs from or cannot reach. */
  readonly peer: string;
  /** The node that is set aside, if the problem only follows from its fault. */
  readonly sickNode: string;
  /** The name of a cluster's home. */
  readonly home: string;
  /** The URL or the name of a log server. */
  readonly server: string;
  readonly servers: readonly string[];
  readonly logs: readonly string[];
  readonly address: string;
  readonly ports: readonly number[];
  readonly flow: string;
  readonly queue: string;
  /** The filter of a shared subscription, as `$share/name/filter`. */
  readonly group: string;
  readonly stream: string;
  /** The mount point of a tenant. */
  readonly mountPoint: string;
  /** The tenant, client or topic that has filled a stream or hit a limit, as text for people. */
  readonly source: string;
  readonly file: string;
  /** The name of a stored user. */
  readonly user: string;
  /** A client identifier. */
  readonly client: string;
  /** The mount point of the tenant of `client`, if the alarm also counts the clients of others. */
  readonly tenant: string;
  /** A configuration key. */
  readonly key: string;
  /** The counter of a limit, which is also the alarm's name. */
  readonly counter: string;
  /** What the counter counts, or why a node is set aside, as text for people. */
  readonly description: string;
  /** Holders of memory, as the status names them. */
  readonly holders: readonly string[];
  /** The sessions, users and subtrees that hold the most memory, as text for people. */
  readonly largest: readonly string[];
  /** The command lines that delete the data that takes the most memory. */
  readonly commands: readonly string[];
  readonly state: string;
  readonly reasons: readonly string[];
  readonly count: number;
  readonly percent: number;
  /** A time in ISO 8601. */
  readonly time: string;
  /** A time in ISO 8601 for each node. */
  readonly times: Readonly<Record<string, string>>;
  /** What to do if a node is lost for good. */
  readonly remedy: 'forget' | 'replace' | 'recover';
  /** The command line that repairs the problem. */
  readonly command: string;
  /** The underlying error, as text for people. */
  readonly error: string;
}

export type AlarmFacts = Partial<AlarmFields>;
export type AlarmField = keyof AlarmFields;

/** Facts that have at least the given fields. */
export type FactsWith<Field extends AlarmField> = AlarmFacts & Pick<AlarmFields, Field>;

type Text<Field extends AlarmField> = string | ((facts: FactsWith<Field>) => string);

/** The sentences of one code, which are made from its fields. */
export interface Wording<Field extends AlarmField> {
  readonly message: Text<Field>;
  readonly nextStep: Text<Field>;
}

export function worded<Field extends AlarmField>(
  { message, nextStep }: Wording<Field>,
  facts: FactsWith<Field>,
): { message: string; nextStep: string } {
  const say = (text: Text<Field>): string => (typeof text === 'string' ? text : text(facts));
  return { message: say(message), nextStep: say(nextStep) };
}
