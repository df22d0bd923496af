/** Links to the pages of clients that a search for sessions cannot find. */
import { api } from '../../api/api.ts';
import { useResource } from '../../live/resource.ts';
import { ClientName, chosenTenant, clientKey } from './client-name.tsx';

/** The clients that have left or were refused, each with its tenant; without any, the page of the typed name. */
export function FormerClients({ find }: { readonly find: string }) {
  const mountPoint = chosenTenant();
  const query = { find, mountPoint, limit: 10 };
  const { data = [] } = useResource(JSON.stringify(query), signal =>
    Promise.all([api.departures(query, signal), api.refused(query, signal)]),
  );
  const found = data.flatMap(({ items }) => [...items]).filter(one => one.clientId !== '');
  const clients = found.length > 0 ? found : [{ clientId: find, mountPoint }];
  return (
    <>
      A client without a session still has a page, with its refusals and departures:
      {Array.from(new Map(clients.map(one => [clientKey(one), one])), ([key, one]) => (
        <span key={key}>
          <br />
          <ClientName {...one} username={null} />
        </span>
      ))}
    </>
  );
}
