/** Reports each configuration value with its source, and previews a reload. */
import type { ConfigReport, ConfigValue } from '@godwit/admin';
import type { Config } from './config.ts';
import { type ConfigChange, configDiff, configLeaves } from './config-diff.ts';
import { ConfigError } from './config-error.ts';
import type { LoadedConfig } from './config-sources.ts';
import { fieldTexts } from './field-texts.ts';
import { isLiveKey } from './live-keys.ts';
import { nodeAt } from './schema-node.ts';
import { shownConfig, shownValue } from './shown-config.ts';

/** The configuration in use, and the origins of its non-default values. */
type InUse = Pick<LoadedConfig, 'config' | 'places'>;

/** Lists every configuration value in use. */
export function configValues({ config, places }: InUse): readonly ConfigValue[] {
  return Array.from(configLeaves(shownConfig(config)), ([key, value]) => {
    const path = key.split('.');
    const description = nodeAt(path)?.description ?? fieldTexts[path.at(-1) ?? ''] ?? '';
    return {
      key,
      value,
      source: sourceOf(places.get(key)),
      isLive: isLiveKey(key),
      description,
    };
  });
}

/** The differences between two configurations, with secret values hidden. */
export function shownChanges(before: Config, after: Config): readonly ConfigChange[] {
  return configDiff(before, after).map(({ path, ...values }) => ({
    path,
    before: shownValue(values.before, path),
    after: shownValue(values.after, path),
  }));
}

/** Previews a reload without applying it. */
export async function checkAgain(inUse: Config, { again }: LoadedConfig): Promise<ConfigReport> {
  try {
    const { config } = await again();
    const changes = shownChanges(inUse, config).map(({ path, before = null, after = null }) => {
      return { key: path, before, after, isLive: isLiveKey(path) };
    });
    return { issues: [], changes };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return { issues: error.issues.map(({ place, message }) => ({ place, message })), changes: [] };
  }
}

/** Strips the value from a `--set` option, because it may be a secret. */
function sourceOf(place: string | undefined): string | null {
  return place?.replace(/^(--set [^=]+)=.*$/s, '$1') ?? null;
}
