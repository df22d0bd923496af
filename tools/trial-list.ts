/** The trials that are too long for CI. They run once a week, and before a release. */

export interface Trial {
  readonly about: string;
  /** What the machine must have beside Node and npm. */
  readonly needs: string;
  /** The arguments of `run.mjs`. */
  readonly command: string;
  /** The arguments that are added unless the caller gives some. */
  readonly usual?: string;
  readonly variables?: Readonly<Record<string, string>>;
}

const debian = 'Debian, root and micromamba';

export const trials: Readonly<Record<string, Trial>> = {
  crash: {
    about: 'Kills a broker under load, and counts what it had acknowledged.',
    needs: 'nothing',
    command: '--tools test/support/crash/main.ts',
    usual: '--cycles 1000',
  },
  simulate: {
    about: 'Runs seeded simulations of brokers and clusters on virtual time.',
    needs: 'nothing',
    command: '--tools --npm-only packages/simulator/src/main.ts',
    usual: '--new 4000 --marks',
  },
  fuzz: {
    about: 'Sends seeded, corrupted conversations over TLS and WebSocket.',
    needs: 'nothing',
    command: '--tools --test test/integration/fuzz.test.ts',
    variables: { FUZZ_RUNS: '20000' },
  },
  kills: {
    about: 'Kills the broker and the server of each remote 20 times.',
    needs: debian,
    command:
      '--tests --test --test-concurrency=1 test/system/remotes/kills.test.ts test/system/remotes/sparkplug.test.ts',
    variables: { KILLS: '20' },
  },
  long: {
    about: 'Runs the integration and system tests with all their repeats.',
    needs: debian,
    command: '--tests --build tools/run-tests.ts --installed --stages integration,systems',
    variables: { LONG_TRIALS: '1' },
  },
  line: {
    about: 'Drains backlogs over a slow line that loses packets.',
    needs: debian,
    command: '--tests --build test/system/line/main.ts',
  },
  company: {
    about: 'Runs flows with Kafka and PostgreSQL behind a proxy, and freezes and kills them.',
    needs: debian,
    command: '--tests --build test/system/remotes/company-trial.ts',
  },
  keycloak: {
    about: 'Follows the guide to authentication with Keycloak and PostgreSQL.',
    needs: `${debian}, and Maven Central`,
    command: '--tests --build test/system/logins/keycloak.ts',
  },
  'active-directory': {
    about: 'Tries logins, groups and rechecks with Samba as the domain controller.',
    needs: debian,
    command: '--tools test/system/logins/active-directory.ts',
  },
  cluster: {
    about: 'Kills, cuts off and spoils the machines of clusters.',
    needs: debian,
    command: '--tests test/system/cluster/main.ts',
  },
  growth: {
    about: 'Adds and removes the workers and machines of a cluster.',
    needs: debian,
    command: '--tests --build test/system/cluster/growth.ts',
  },
  upgrade: {
    about: 'Upgrades a cluster from the previous release under load, and rolls it back.',
    needs: `${debian}, and the history of git`,
    command: '--tests test/system/cluster/upgrade-from.ts',
    usual: '0d321355',
  },
  rolling: {
    about: 'Upgrades, restarts and kills three machines under real systemd.',
    needs: `${debian}, and the history of git`,
    command: '--tools test/system/cluster/booted/rolling.ts',
  },
  containers: {
    about: 'Runs the containers of the chart and of the Compose files as processes.',
    needs: debian,
    command: '--tools test/system/cluster/containers.ts',
  },
  guest: {
    about: 'Runs Docker, systemd and a real kubelet in a virtual machine.',
    needs: `${debian}, x64 and 6 GB of memory`,
    command: '--tests test/system/guest/main.ts',
  },
};
