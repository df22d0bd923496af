/** Finds the LDAP attribute that holds the user name, without contacting the directory. */

/**
 * @param pattern how a user is named, `uid=%u,ou=people`, or found, `(uid=%u)`
 * @returns `uid`; undefined where `%u` is not compared with an attribute
 */
export function nameAttribute(pattern: string): string | undefined {
  return /([\w.-]+)=%u/.exec(pattern)?.[1];
}
