/** The overview page: the main figures, the charts, and one line for each problem. */

import type { Status } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { fullTime } from '../../format/times.ts';
import { duration } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { Fold } from '../fold.tsx';
import { Certificates } from './certificates.tsx';
import { Charts } from './charts.tsx';
import { Homes } from './homes.tsx';
import { Memory } from './memory.tsx';
import { Summary } from './summary.tsx';
import { Verdict } from './verdict.tsx';

const aboutMs = 10_000;

/** A one-line summary of the broker's status. */
function About({ data }: { readonly data: Status | undefined }) {
  if (data === undefined) return <p class="about quiet">…</p>;
  const { version, phase, uptimeSeconds, listeners, homes, lastBackupAt, standby } = data;
  const facts = [
    `Godwit ${version}`,
    phase === 'running' ? `up ${duration(uptimeSeconds)}` : phase,
    ...(homes ? [`${homes} homes`] : []),
    ...(standby && standby !== 'none' ? [`standby ${standby}`] : []),
    ...listeners,
    ...(lastBackupAt ? [`last verified backup ${fullTime(Date.parse(lastBackupAt))}`] : []),
    ...(lastBackupAt === null ? ['no backup found'] : []),
  ];
  return <p class="about quiet">{facts.join(' · ')}</p>;
}

export function Overview() {
  const status = useResource('status', api.status, aboutMs).data;
  return (
    <>
      <header class="head">
        <h1>Overview</h1>
      </header>
      <About data={status} />
      <Summary status={status} />
      <div class="glance">
        <Charts uptimeSeconds={status?.uptimeSeconds} />
        <Verdict status={status} />
      </div>
      {status?.memory && (
        <Fold title="Memory" isUrgent={Boolean(status.largestHolders?.length)}>
          <Memory report={status.memory} largest={status.largestHolders} />
        </Fold>
      )}
      <Homes />
      <Certificates />
    </>
  );
}
