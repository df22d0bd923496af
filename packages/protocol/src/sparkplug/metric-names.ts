/**
 * The names and types that a birth gives its metrics. Later messages may send only an alias.
 * A member of a template is a metric of its own, named `INSTANCE/MEMBER`.
 */
import type { SentMetric } from './payload.ts';
import { currentType, type MetricValue, typedValue, typeNames, untypedValue } from './values.ts';
import { SparkplugError } from './wire-reader.ts';

/** A metric as a birth defines it. The alias is decimal; a member's is `INSTANCE/ALIAS`. */
export type Definition = readonly [name: string, type: number, alias?: string];

export interface NamedMetric {
  readonly name: string;
  /** The name of the data type, such as `Int32`. */
  readonly type: string;
  readonly value: MetricValue;
  /** Null if neither the metric nor a template around it has a time. */
  readonly timeMs: number | null;
  readonly isHistorical: boolean;
  /** The quality code: 0 is bad, 192 good and 500 stale. Some nodes send codes of their own. */
  readonly quality: number;
}

/** A metric cannot be read without a birth that defines it. */
export class UnknownMetricError extends SparkplugError {}

type Instance = Pick<NamedMetric, 'name' | 'timeMs' | 'isHistorical' | 'quality'>;

/** The quality of a metric that names none. */
export const goodQuality = 192;
const staleQuality = 500;
const nameLengthMax = 1024;
const templateType = typeNames.indexOf('Template');

export class MetricNames {
  readonly definitions: readonly Definition[];
  readonly #byName = new Map<string, Definition>();
  /** Null for an alias that the birth gives to several metrics. */
  readonly #byAlias = new Map<string, Definition | null>();

  /** @throws SparkplugError if a metric of the birth has no name */
  static ofBirth(metrics: readonly SentMetric[]): MetricNames {
    const definitions: Definition[] = [];
    const define = (metric: SentMetric, instance: string | undefined): void => {
      const { sent, alias } = metric;
      if (sent.field === 'template' && sent.value.isDefinition) return;
      if (metric.name === '') throw new SparkplugError('a metric of the birth has no name');
      const name = below(instance, metric.name);
      const type = sent.field === 'template' ? templateType : metric.type;
      definitions.push(alias === null ? [name, type] : [name, type, below(instance, `${alias}`)]);
      if (sent.field === 'template') for (const member of sent.value.members) define(member, name);
    };
    for (const metric of metrics) define(metric, undefined);
    return new MetricNames(definitions);
  }

  constructor(definitions: readonly Definition[]) {
    this.definitions = definitions;
    for (const definition of definitions) {
      const [name, , alias] = definition;
      this.#byName.set(name, definition);
      if (alias === undefined) continue;
      const earlier = this.#byAlias.get(alias);
      this.#byAlias.set(alias, earlier === undefined || earlier?.[0] === name ? definition : null);
    }
  }

  /** Each metric as stale, with a null value. */
  withoutValues(): NamedMetric[] {
    return [...this.#byName.values()]
      .filter(([, type]) => type !== templateType)
      .map(([name, type]) => ({
        name,
        type: typeNames[type] ?? 'Unknown',
        value: null,
        timeMs: null,
        isHistorical: false,
        quality: staleQuality,
      }));
  }

  /**
   * Gives the metrics of a message their names and values.
   *
   * @param isLenient an unknown metric gets a name such as `alias 7` and the type `Unknown`
   * @throws UnknownMetricError, or SparkplugError for a value that does not fit its type
   */
  read(metrics: readonly SentMetric[], isLenient = false): NamedMetric[] {
    const named: NamedMetric[] = [];
    const add = (metric: SentMetric, instance: Instance | undefined): void => {
      const { sent } = metric;
      if (sent.field === 'template' && sent.value.isDefinition) return;
      const [name, bornType] = this.#find(metric, instance?.name, isLenient);
      const type = currentType(sent, metric.type, bornType);
      const timeMs = metric.timeMs ?? instance?.timeMs ?? null;
      const isHistorical = metric.isHistorical || instance?.isHistorical === true;
      const quality = metric.quality ?? instance?.quality ?? goodQuality;
      if (sent.field === 'template') {
        for (const member of sent.value.members)
          add(member, { name, timeMs, isHistorical, quality });
      } else if (type !== templateType || sent.field !== 'none') {
        const value = valueOfMetric(metric, name, type, isLenient);
        named.push({
          name,
          type: typeNames[type] ?? 'Unknown',
          value,
          timeMs,
          isHistorical,
          quality,
        });
      }
    };
    for (const metric of metrics) add(metric, undefined);
    return named;
  }

  #find({ name, alias }: SentMetric, instance: string | undefined, isLenient: boolean): Definition {
    if (name !== '') {
      const full = below(instance, name);
      return this.#byName.get(full) ?? [full, 0];
    }
    if (alias === null) throw new SparkplugError('a metric has neither a name nor an alias');
    const found = this.#byAlias.get(below(instance, `${alias}`));
    if (found) return found;
    if (isLenient) return [below(instance, `alias ${alias}`), 0];
    if (found === null) throw new SparkplugError(`the birth gives alias ${alias} to two metrics`);
    throw new UnknownMetricError(`no known birth defines alias ${alias}`);
  }
}

function below(instance: string | undefined, name: string): string {
  const full = instance === undefined ? name : `${instance}/${name}`;
  if (full.length <= nameLengthMax) return full;
  throw new SparkplugError(`the name of a metric has more than ${nameLengthMax} characters`);
}

function valueOfMetric(
  { sent }: SentMetric,
  name: string,
  type: number,
  isLenient: boolean,
): MetricValue {
  if (type === 0 && sent.field !== 'none' && !isLenient) {
    throw new UnknownMetricError(`no known birth gives the type of ${JSON.stringify(name)}`);
  }
  try {
    return type === 0 ? untypedValue(sent) : typedValue(sent, type);
  } catch (error) {
    if (!(error instanceof SparkplugError)) throw error;
    throw new SparkplugError(`metric ${JSON.stringify(name)}: ${error.message}`);
  }
}
