/** Shows the current alarms, if any. */
import type { Alarm } from '../api/answers.ts';
import { alarms } from '../live/alarms.ts';
import { updates } from '../live/updates.ts';
import './alarms.css';
import { Icon } from './icon.tsx';

export function Alarms() {
  // `MissingHomes` already shows these on every page.
  return (
    <List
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
  return <List value={[{ name: 'home', severity: 'critical', message }]} />;
}

function List({ value }: { readonly value: readonly Alarm[] }) {
  if (value.length === 0) return null;
  return (
    <ul class="alarms" aria-label="Alarms">
      {value.map(({ name, severity, message }) => (
        <li key={`${name} ${message}`} class={severity}>
          <Icon name="warning" />
          {message}
        </li>
      ))}
    </ul>
  );
}
