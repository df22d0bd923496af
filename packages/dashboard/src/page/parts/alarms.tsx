/** Shows the current alarms, if any. */
import type { Alarm } from '../api/answers.ts';
import { fullTime } from '../format/times.ts';
import { alarms } from '../live/alarms.ts';
import { updates } from '../live/updates.ts';
import './alarms.css';
import { Icon } from './icon.tsx';

export function Alarms() {
  // `MissingHomes` already shows these on every page.
  return (
    <AlarmList
      value={alarms.value.filter(
        ({ name, severity }) => name !== 'home' || severity !== 'critical',
      )}
    />
  );
}

export function MissingHomes() {
  const homes = updates.latest.value?.missingHomes;
  if (homes === undefined) return null;
  const message = `No answer from home ${homes.join(', ')}. Lists and totals are incomplete.`;
  return <AlarmList value={[{ name: 'home', severity: 'critical', message }]} />;
}

export function AlarmList({
  value,
  label = 'Alarms',
}: {
  readonly value: readonly Alarm[];
  readonly label?: string;
}) {
  if (value.length === 0) return null;
  return (
    <ul class="alarms" aria-label={label}>
      {value.map(({ name, severity, message, since, nextStep }) => (
        <li key={`${name} ${message}`} class={severity}>
          <Icon name="warning" />
          <div>
            {message}
            {since && nextStep && (
              <p>
                Since {fullTime(Date.parse(since))}. Next step: {nextStep}.
              </p>
            )}
          </div>
        </li>
      ))}
    </ul>
  );
}
