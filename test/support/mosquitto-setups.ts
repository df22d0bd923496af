/**
 * Configurations in the shapes that guides and repositories publish. `@/` is the test's folder, and
 * PORT0, PORT1, … are free ports, reached by the URL scheme at that index.
 */
export interface MosquittoSetup {
  readonly schemes: readonly string[];
  readonly conf: string;
  /** Files of `@/conf.d`. */
  readonly included?: Readonly<Record<string, string>>;
}

const tls = 'certfile @/server.crt\nkeyfile  @/server.key';

export const mosquittoSetups: Readonly<Record<string, MosquittoSetup>> = {
  'a listener and nothing else': { schemes: ['mqtt'], conf: 'listener PORT0 127.0.0.1' },
  'open, with rules for unchecked names': {
    schemes: ['mqtt'],
    conf: `listener PORT0 127.0.0.1 # plain
      allow_anonymous 1 # for now
      acl_file @/acl`,
  },
  'passwords, rules, TLS and WebSocket': {
    schemes: ['mqtt', 'mqtts', 'ws'],
    conf: `allow_anonymous false
      password_file @/passwd
      acl_file @/acl
      listener PORT0 localhost
      listener PORT1 127.0.0.1
      cafile @/ca.crt
      ${tls}
      require_certificate false
      tls_version tlsv1.2
      listener PORT2 127.0.0.1
      socket_domain ipv4
      protocol websockets`,
  },
  'files with lines that Mosquitto skips or takes literally': {
    schemes: ['mqtt'],
    conf: `listener PORT0 127.0.0.1
      password_file @/odd-passwd
      acl_file @/odd-acl`,
  },
  'one listener open, one with passwords': {
    schemes: ['mqtt', 'mqtt'],
    conf: `per_listener_settings true
      allow_zero_length_clientid true
      listener PORT0 127.0.0.1
      allow_anonymous true
      listener PORT1 127.0.0.1
      password_file @/passwd
      acl_file @/acl`,
  },
  'settings per listener, one of them too early': {
    schemes: ['mqtt'],
    conf: `per_listener_settings true
      allow_anonymous true
      listener PORT0 127.0.0.1
      password_file @/passwd`,
  },
  'certificates as names on one listener, with two revocation lists': {
    schemes: ['mqtts', 'mqtts'],
    conf: `password_file @/passwd
      acl_file @/acl
      listener PORT0 127.0.0.1
      cafile @/ca.crt
      ${tls}
      crlfile @/lists.crl
      require_certificate 1
      use_identity_as_username true
      listener PORT1 127.0.0.1
      cafile @/ca.crt
      ${tls}
      require_certificate true # and a password`,
  },
  'subjects as names, with a folder of authorities': {
    schemes: ['mqtts'],
    conf: `listener PORT0 127.0.0.1
      capath @/authorities
      ${tls}
      ciphers_tls1.3 TLS_AES_256_GCM_SHA384
      require_certificate true
      use_subject_as_username true
      acl_file @/acl`,
  },
  'security settings behind a bridge': {
    schemes: ['mqtt'],
    conf: `listener PORT0 127.0.0.1
      allow_anonymous true
      connection upstream
      address 127.0.0.1:PORT3
      topic up/# out
      password_file @/passwd
      acl_file @/acl`,
  },
  'files in conf.d, whose order matters': {
    schemes: ['mqtt'],
    conf: 'persistence false\ninclude_dir @/conf.d',
    included: {
      'a.conf': 'listener PORT0 127.0.0.1\r\nallow_anonymous true\r\npassword_file @/passwd',
      '_last.conf': 'allow_anonymous false',
    },
  },
  'the style of version 1, with a prefix and a size limit': {
    schemes: ['mqtt'],
    conf: `port PORT0
      bind_address 127.0.0.1
      allow_anonymous true
      clientid_prefixes a
      message_size_limit 12`,
  },
  'an interface, and user names as identifiers': {
    schemes: ['mqtt'],
    conf: `listener PORT0
      bind_interface lo
      socket_domain ipv4
      allow_anonymous true
      allow_zero_length_clientid false
      use_username_as_clientid true
      acl_file @/acl`,
  },
};
