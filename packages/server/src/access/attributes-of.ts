/** Derives a client's attributes from the configured sources. */
import { identityOf } from '@godwit/auth';
import type { Attribute, ClientInfo, Hooks } from '@godwit/broker';
import type { UserProperty } from '@godwit/protocol';
import type { AttributeConfig, AttributeOrigin } from '../config/config.ts';

type Take = (client: ClientInfo, said: readonly UserProperty[], key: string) => string | undefined;

const takes: Readonly<Record<AttributeOrigin, Take>> = {
  userProperty: (_, said, key) => said.find(([name]) => name === key)?.[1],
  certificate: ({ peerCertificate }, _, key) => partOf(peerCertificate?.subject ?? '', key),
  identity: (client, _, key) => {
    const { attributes = {} } = identityOf(client) ?? {};
    return Object.hasOwn(attributes, key) ? attributes[key] : undefined;
  },
};

export function attributesOf(
  attributes: readonly AttributeConfig[],
): NonNullable<Hooks['attributesOf']> {
  const taken = attributes.flatMap(({ name, from, key = name }) =>
    from === undefined ? [] : [{ path: name, from, key }],
  );
  return (client, userProperties) =>
    taken.flatMap(({ path, from, key }): Attribute[] => {
      const value = takes[from](client, userProperties, key);
      const source = from === 'userProperty' ? 'client' : 'identity';
      return value === undefined ? [] : [{ path, value, source }];
    });
}

/** The certificate's first subject part of this type. RFC 4514 writes it last: `CN=7,OU=north`. */
function partOf(subject: string, type: string): string | undefined {
  const parts = [...subject.matchAll(/(?:^|[,+])([^=,+]+)=((?:\\.|[^\\,+])*)/gs)];
  for (const [, name, value] of parts.reverse()) {
    if (name.toUpperCase() === type.toUpperCase()) return value.replace(/\\(.)/gs, '$1');
  }
  return undefined;
}
