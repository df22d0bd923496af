/** Builds the client that a question is about, as the broker would see it after its login. */
import type { ExplainedStep, Question } from '@godwit/admin';
import { Identity, identityOf } from '@godwit/auth';
import type { ClientInfo } from '@godwit/broker';
import { ReasonCode } from '@godwit/protocol';
import type { Security } from './security.ts';

/** Why the client could not connect. */
interface NotLetIn {
  readonly reasonCode: number;
  readonly why?: string;
  readonly steps?: readonly ExplainedStep[];
}

type Asked = Pick<Question, 'client' | 'groups' | 'attributes'>;

/** Identifies the client by its known identity, by its password or certificate, or else by its name. */
export async function assumedClient(
  security: Security,
  asked: Asked,
): Promise<ClientInfo | NotLetIn> {
  const { client } = asked;
  const { username, password, peerCertificate } = client;
  if (password === undefined && identityOf(client) !== undefined) return client;
  const isAssumed = (asked.groups ?? asked.attributes) !== undefined;
  const isKnown = security.knows(client);
  const hasOnlyCertificate =
    peerCertificate && username === undefined && security.checksCertificates(client);
  if (password !== undefined || (hasOnlyCertificate && !isAssumed)) {
    const { answer, steps } = await security.decide(client);
    if (answer === true) return client;
    if (answer.reasonCode !== ReasonCode.success) return { reasonCode: answer.reasonCode, steps };
    return { ...client, username: answer.username ?? username, identity: answer.identity };
  }
  const { users } = security;
  if (username !== undefined && users?.get(username)?.disabled) {
    return { reasonCode: ReasonCode.notAuthorized, why: 'the user is disabled' };
  }
  if (isKnown !== false || isAssumed) return namedClient(security, asked);
  return username === undefined
    ? { reasonCode: ReasonCode.notAuthorized, why: 'it cannot connect without a user name' }
    : {
        reasonCode: ReasonCode.badUserNameOrPassword,
        why: `there is no user ${JSON.stringify(username)} who could connect there`,
      };
}

/** Takes the client's name as verified. A stored user is taken to sign in with its password. */
export function namedClient(security: Security, asked: Asked): ClientInfo {
  const { client } = asked;
  const { username } = client;
  const { users, storedUsers } = security;
  const isStored = username !== undefined && users?.isOpen && security.usesStore(client);
  const known = isStored ? users.find(username) : undefined;
  const identity = new Identity({
    source: known === undefined ? 'explain' : 'store',
    rules: known?.rules,
    isAnonymous: username === undefined,
    groups: asked.groups ?? known?.groups ?? [],
    attributes: asked.attributes ?? known?.attributes ?? {},
  });
  return { ...client, identity: storedUsers.identityOf({ ...client, identity }) };
}
