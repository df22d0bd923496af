/** How a plain Node program uses each service, with the service's usual library. */
import { hash } from 'node:crypto';

export interface Reading {
  readonly topic: string;
  readonly payload: Buffer;
}

const columns = ['id', 'temp', 'hum', 'ok', 'ts'];
const parsed = ({ payload }: Reading): Record<string, unknown> => JSON.parse(`${payload}`);

/** Returns a function that writes a batch to `readings`, and resolves when the server has it. */
export async function writerOf(url: URL): Promise<(batch: Reading[]) => Promise<unknown>> {
  if (url.protocol === 'redis:') {
    const { createClient } = await import('@redis/client');
    const commandOptions = { timeout: undefined };
    const client = await createClient({ url: url.href, RESP: 2, commandOptions }).connect();
    return batch => Promise.all(batch.map(one => client.xAdd('readings', '*', { ...one })));
  }
  if (url.protocol === 'postgres:') {
    const client = await new (await import('pg')).Client(url.href).connect();
    const text =
      'insert into readings select * from unnest($1::int[], $2::float8[], $3::int[], $4::bool[], $5::bigint[])';
    return batch => {
      const rows = batch.map(parsed);
      const values = columns.map(name => rows.map(row => row[name]));
      return client.query({ name: 'insert', text, values });
    };
  }
  if (url.protocol === 'kafka:') {
    const { Producer } = await import('@platformatic/kafka');
    const producer = new Producer({ clientId: 'plain', bootstrapBrokers: [url.host] });
    const messageOf = ({ topic, payload }: Reading) => ({
      topic: 'readings',
      key: Buffer.from(topic),
      value: payload,
    });
    return batch => producer.send({ messages: batch.map(messageOf), acks: -1 });
  }
  const connection = await (await import('mysql2/promise')).createConnection(url.href);
  return batch => {
    const rows = batch.map(parsed).map(row => columns.map(name => row[name]));
    return connection.query('insert into readings values ?', [rows]);
  };
}

/** Returns a function that checks a login in the table `users`, or by a bind to a directory. */
export async function checkerOf(
  url: URL,
): Promise<(name: string, password: string) => Promise<boolean>> {
  if (url.protocol === 'ldap:') {
    const { Client } = await import('ldapts');
    return async (name, password) => {
      const client = new Client({ url: url.href });
      await client.bind(`uid=${name},ou=people,dc=example`, password);
      await client.unbind();
      return true;
    };
  }
  const pool = new (await import('pg')).Pool({ connectionString: url.href });
  return async (name, password) => {
    const { rows } = await pool.query('select * from users where username = $1', [name]);
    return rows[0].password_hash === hash('sha256', password);
  };
}
