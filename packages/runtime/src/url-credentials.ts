/** Reads the user name and password from `scheme://user:password@host`. */

interface Credentials {
  readonly username: string | undefined;
  readonly password: string | undefined;
}

/**
 * Decodes both parts of a URL's credentials. An empty part becomes undefined.
 * @param Fault the class of the error for a stray `%`. The error never repeats the password.
 */
export function urlCredentials(
  { username = '', password = '' }: Credentials,
  Fault: new (message: string) => Error = URIError,
): Credentials {
  try {
    return {
      username: decodeURIComponent(username) || undefined,
      password: decodeURIComponent(password) || undefined,
    };
  } catch {
    throw new Fault('write "%" in a user name or password as %25');
  }
}
