/** Shows the current alarms and access warnings, if any. */

import { systemClock } from '@godwit/runtime';
import type { Alarm } from '../api/answers.ts';
import { api } from '../api/api.ts';
import { call } from '../api/request.ts';
import { alarmFixes, type Fix, showsNextStep } from '../format/alarm-fix.ts';
import { alarmSection } from '../format/manual-places.ts';
import { shortTime } from '../format/times.ts';
import { sentence } from '../format/units.ts';
import { alarms } from '../live/alarms.ts';
import { useResource } from '../live/resource.ts';
import { updates } from '../live/updates.ts';
import { linkTo, place } from '../router.ts';
import { mayRead } from '../session.ts';
import { ActionButton } from './action-button.tsx';
import './alarms.css';
import { ManualLink } from '../manual-link.tsx';
import { Icon } from './icon.tsx';

const refreshMs = 10_000;

export function Alarms() {
  // `MissingHomes` already shows these on every page.
  return (
    <>
      <AlarmList
        value={(alarms.value ?? []).filter(
          ({ name, severity }) => name !== 'home' || severity !== 'critical',
        )}
      />
      <AccessWarnings />
    </>
  );
}

/** Warns of authenticators that let in more than their operator may expect. */
export function AccessWarnings() {
  const { data } = useResource(
    'access-warnings',
    async signal => (!mayRead.peek() ? null : call('get /access-warnings', { signal })),
    refreshMs,
  );
  const warnings = (data?.items ?? []).map(
    ({ message }) =>
      ({ name: 'access', severity: 'warning', message: `check ${message}` }) as const,
  );
  return <AlarmList label="Access warnings" value={warnings} />;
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
      {value.map(alarm => (
        <AlarmItem key={`${alarm.name} ${alarm.message}`} {...alarm} />
      ))}
    </ul>
  );
}

function AlarmItem(alarm: Alarm) {
  const { name, severity, message, since, nextStep } = alarm;
  const fixes = alarmFixes(alarm).filter(({ path }) => path !== place.value.path);
  return (
    <li class={severity}>
      <Icon name="warning" />
      <div>
        {sentence(message)}
        <p class="small">
          {since && `Since ${shortTime(Date.parse(since), systemClock.wallMs())}. `}
          {nextStep && showsNextStep(alarm) && `Next step: ${nextStep}. `}
          <ManualLink to={alarmSection(alarm)} />
        </p>
      </div>
      {name === 'drain' ? (
        <div class="actions">
          <ActionButton
            label="End the drain"
            done="New clients are admitted again"
            run={api.endDrain}
          />
        </div>
      ) : (
        <FixLinks fixes={fixes} />
      )}
    </li>
  );
}

export function FixLinks({ fixes }: { readonly fixes: readonly Fix[] }) {
  return (
    <div class="actions">
      {fixes.map(({ label, path, query }) => (
        <a key={label} class="button" href={linkTo(path, query)}>
          {label}
        </a>
      ))}
    </div>
  );
}
