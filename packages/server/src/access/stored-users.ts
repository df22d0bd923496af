/** Applies the stored users to the names that other authenticators have verified. */
import { type ChainDecision, Identity, identityOf, type StoredUserLink } from '@godwit/auth';
import {
  issuedCertificateRefusal,
  storedUserRefusal,
  type UserStore,
  withStoredUser,
} from '@godwit/auth/internal';
import type { AuthMethod, ClientInfo } from '@godwit/broker';
import { ReasonCode } from '@godwit/protocol';

const source = 'store';

export class StoredUsers {
  readonly #store: () => UserStore | null;
  readonly #givesRights: () => boolean;

  /**
   * @param store returns null while no authenticator uses the store
   * @param givesRights returns the value of `auth.storedRights`
   */
  constructor(store: () => UserStore | null, givesRights: () => boolean) {
    this.#store = store;
    this.#givesRights = givesRights;
  }

  /** Applies the stored user to the chain's decision about a CONNECT. */
  decided(request: ClientInfo, decision: ChainDecision): ChainDecision {
    const { answer, steps } = decision;
    if (answer === true || answer.reasonCode !== ReasonCode.success) return decision;
    const { username = request.username, identity } = answer;
    const client = { ...request, username, identity };
    const reason =
      issuedCertificateRefusal(request, this.#store()) ??
      (isVerifiedElsewhere(client)
        ? storedUserRefusal(this.#linkTo(username!), request.clientId)
        : null);
    if (reason === null) return { answer: { ...answer, identity: this.identityOf(client) }, steps };
    const hasFailed = reason.code === 'authenticator-failed';
    return {
      answer: { reasonCode: hasFailed ? ReasonCode.serverUnavailable : ReasonCode.notAuthorized },
      steps: [...steps, { authenticator: source, verdict: 'deny', ...reason }],
    };
  }

  /** Applies the stored user to each success of a method of enhanced authentication. */
  around({ name, begin }: AuthMethod): AuthMethod {
    return {
      name,
      begin: request => {
        const exchange = begin(request);
        return {
          next: async (data, attempt) => {
            const step = await exchange.next(data, attempt);
            if (step.reasonCode !== ReasonCode.success) return step;
            if (issuedCertificateRefusal(request, this.#store()))
              return { reasonCode: ReasonCode.notAuthorized };
            const { username, identity } = step;
            return { ...step, identity: this.identityOf({ ...request, username, identity }) };
          },
        };
      },
    };
  }

  /** The identity of an authenticated client, joined with the stored user of its name. */
  identityOf(client: ClientInfo): object | undefined {
    if (!isVerifiedElsewhere(client)) return client.identity;
    return withStoredUser(identityOf(client)!, client.clientId, this.#linkTo(client.username!));
  }

  /** Whether the stored user of a named client is disabled, or is bound to another client identifier. */
  refuses(client: ClientInfo): boolean {
    const { user } = this.#linkTo(client.username!);
    const givesRights = (): boolean => identityOf(client)?.isFrom(source) === true;
    return storedUserRefusal({ user, givesRights }, client.clientId) !== null;
  }

  /** The attributes that a client has from its stored user. */
  attributesOf(client: ClientInfo): Readonly<Record<string, string>> {
    const identity = identityOf(client);
    if (identity?.source === source) return identity.attributes;
    return (identity?.isFrom(source) && this.#linkTo(client.username!).user()?.attributes) || {};
  }

  #linkTo(name: string): StoredUserLink {
    let now: StoredUserLink['user'] | undefined;
    return {
      user: () => {
        const store = this.#store();
        if (!store?.isOpen) return undefined;
        now ??= store.follow(name);
        return now();
      },
      givesRights: this.#givesRights,
    };
  }
}

function isVerifiedElsewhere({ identity, username }: ClientInfo): boolean {
  if (!(identity instanceof Identity) || username === undefined) return false;
  return !identity.isAnonymous && identity.source !== source;
}
