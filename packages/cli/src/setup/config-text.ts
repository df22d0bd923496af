/** The commented configuration that `godwit setup` writes. */
import type { Plan } from './plan.ts';

const quoted = (text: string): string => JSON.stringify(text);

export function configText(plan: Plan, usersFile: string, passwordHash: string): string {
  const { host, port, tls, cert, key, dataDir, login } = plan;
  const secured = `type = "mqtts"
# The broker reloads these files when they change.
cert = ${quoted(cert)}
key = ${quoted(key)}
`;
  const passwords =
    login &&
    `
# The administrator's password is separate from the MQTT login, but starts out the same.
# "godwit passwd - NAME" prints a new hash.
[[admin.users]]
name = ${quoted(login.username)}
passwordHash = ${quoted(passwordHash)}
scopes = ["read", "write"]

# Every client needs a password. Add users with "godwit passwd FILE NAME".
# Each user may use all topics until you add [acl].
[[authenticators]]
type = "password"
file = ${quoted(usersFile)}
`;
  return `# Written by godwit setup. "godwit config reference" explains every key.

[[listeners]]
# 127.0.0.1 serves only this machine; 0.0.0.0 serves all its networks.
host = ${quoted(host)}
port = ${port}
${tls === 'none' ? '' : secured}
# Sessions, queued messages and retained messages survive a restart here.
[storage]
dataDir = ${quoted(dataDir)}

# The dashboard and "godwit ctl", for this machine only.
[admin]
port = 9090
${passwords ?? ''}`;
}
