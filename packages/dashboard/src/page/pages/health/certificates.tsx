/** The certificates and revocation lists in use and their expiry; nothing for a broker without TLS. */

import { call } from '../../api/request.ts';
import { fullTime } from '../../format/times.ts';
import { useResource } from '../../live/resource.ts';
import { SimpleTable } from '../../parts/simple-table.tsx';

const refreshMs = 10_000;

export function Certificates() {
  const { data } = useResource(
    'certificates',
    signal => call('get /certificates', { signal }),
    refreshMs,
  );
  if (!data?.items.length) return null;
  return (
    <section>
      <h2>Certificates</h2>
      <SimpleTable
        label="Certificates"
        rows={data.items}
        keyOf={JSON.stringify}
        columns={[
          { title: 'File', cell: row => <code>{row.file}</code> },
          { title: 'Names', isMinor: true, cell: row => row.names },
          { title: 'State', cell: row => row.state },
          { title: 'Expiry', cell: row => fullTime(row.expiresAtMs) },
        ]}
      />
    </section>
  );
}
