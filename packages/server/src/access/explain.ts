/** Dry-runs a client's request and reports the answer and the deciding authenticator or rule. */
import type { Explanation, Question } from '@godwit/admin';
import {
  type AclDecision,
  type Authorizer,
  type ClientAcl,
  Identity,
  identityOf,
  type User,
} from '@godwit/auth';
import { type ClientInfo, type ConnectRequest, isReserved } from '@godwit/broker';
import { ReasonCode, reasonCodeText } from '@godwit/protocol';
import type { Security } from './security.ts';

/** An authenticated client, or the explanation of its refusal. */
type Judged = { readonly client: ClientInfo } | { readonly refusal: Explanation };

/**
 * @param owner the user who owns the client identifier's session; null: no owner
 * @param draft takes the place of the rules of `[acl]`
 */
export async function explain(
  security: Security,
  asked: Question,
  owner: string | null = null,
  draft: Authorizer = security.authorizer,
): Promise<Explanation> {
  const { question, client, topic, qos, retain } = asked;
  if (question === 'connect') return explainConnect(security, client, owner);
  const judged = await judge(security, asked);
  if ('refusal' in judged) return judged.refusal;
  if (question === 'publish' && isReserved(topic)) return closedTopic(topic);
  const inUse = security.authorizerOf(client);
  const acl = (inUse === security.authorizer ? draft : inUse).resolve(judged.client);
  if (acl === null) {
    return allowed(inUse.rules ? 'the rules bind only stored users' : 'there are no rules', 2);
  }
  const decide: Readonly<Record<typeof question, (acl: ClientAcl) => AclDecision>> = {
    publish: acl => acl.publish(topic, qos, retain),
    subscribe: acl => acl.subscribe(topic),
    receive: acl => acl.receiveDecision(topic),
  };
  return byRule(decide[question](acl));
}

/** The explanation for publishing to one of the broker's own topics. */
export function closedTopic(topic: string): Explanation {
  const [tree] = topic.split('/', 1);
  return refused(ReasonCode.notAuthorized, `only the broker may publish below ${tree}`);
}

/** The explanation for a banned client. */
export function banned(reason: string): Explanation {
  return refused(ReasonCode.banned, reason === '' ? 'banned' : `banned: ${reason}`);
}

async function explainConnect(
  security: Security,
  request: ConnectRequest,
  owner: string | null = null,
): Promise<Explanation> {
  const { answer, steps } = await security.decide(request);
  if (answer !== true && answer.reasonCode !== ReasonCode.success) {
    return { ...refused(answer.reasonCode), steps };
  }
  const username = (answer !== true && answer.username) || request.username;
  const isNamed = !(answer !== true && identityOf({ ...request, ...answer })?.isAnonymous);
  if (owner !== null && !(isNamed && username === owner)) {
    const why = `the session belongs to ${JSON.stringify(owner)}`;
    return { ...refused(ReasonCode.clientIdentifierNotValid, why), steps };
  }
  if (isNamed && username !== undefined && !security.mayTake(request.clientId, username)) {
    return { ...refused(ReasonCode.notAuthorized, 'the client identifier is not its own'), steps };
  }
  const why = isNamed ? `let in as ${JSON.stringify(username)}` : 'let in without a name';
  return { isAllowed: true, reasonCode: 0, why, rule: null, qosMax: null, steps };
}

/** Identifies the client by its password, by its known identity, or else by its claimed name. */
async function judge(security: Security, asked: Question): Promise<Judged> {
  const { client } = asked;
  if (client.password !== undefined) {
    const { answer } = await security.decide(client);
    if (answer === true || answer.reasonCode !== ReasonCode.success) {
      return { refusal: await explainConnect(security, client) };
    }
    const { username = client.username, identity } = answer;
    return { client: { ...client, username, identity } };
  }
  if (identityOf(client) !== undefined) return { client };
  const { username } = client;
  const known = username === undefined ? undefined : storedUser(security, username);
  if (known?.disabled)
    return { refusal: refused(ReasonCode.notAuthorized, 'the user is disabled') };
  const identity = new Identity({
    source: known === undefined ? 'explain' : 'store',
    rules: known?.rules,
    isAnonymous: username === undefined,
    groups: asked.groups ?? known?.groups ?? [],
    attributes: asked.attributes ?? known?.attributes ?? {},
  });
  return { client: { ...client, identity } };
}

/** Undefined also outside a running server, where the store is not open. */
function storedUser({ users }: Security, name: string): User | undefined {
  return users?.get(name) && users.find(name);
}

function byRule({ isAllowed, rule, qosMax }: AclDecision): Explanation {
  if (isAllowed && rule === null) return allowed('no rule applies', qosMax);
  const place = rule?.place ?? null;
  const found = isAllowed
    ? { ...allowed('', qosMax), why: `allowed by ${place}` }
    : refused(
        ReasonCode.notAuthorized,
        place === null ? 'no rule allows it' : `denied by ${place}`,
      );
  return { ...found, rule: place };
}

function allowed(why: string, qosMax: AclDecision['qosMax']): Explanation {
  return { isAllowed: true, reasonCode: 0, why: `allowed: ${why}`, rule: null, qosMax, steps: [] };
}

function refused(reasonCode: number, detail?: string): Explanation {
  const reason = `refused: ${reasonCodeText(reasonCode)}`;
  const why = detail === undefined ? reason : `${reason}: ${detail}`;
  return { isAllowed: false, reasonCode, why, rule: null, qosMax: null, steps: [] };
}
