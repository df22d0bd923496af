/** Shows the current alarms, if any. */
import { alarms } from '../live/alarms.ts';
import './alarms.css';
import { Icon } from './icon.tsx';

export function Alarms() {
  const { value } = alarms;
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
