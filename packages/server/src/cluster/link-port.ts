/** The port at which doors link to this node while it is the home, and the node's certificates. */
import type { ByteStream, Listener } from '@godwit/transport';
import { Link, type LinkFields } from '@godwit/transport/link';
import {
  connectTcp,
  connectTls,
  listenTcp,
  listenTls,
  type TlsCredentials,
  type TlsListener,
} from '@godwit/transport/node';
import { parseAddress, pemFiles } from '../config/cluster-config.ts';
import { type NodeCertificates, readNodeCertificates } from '../config/node-certificates.ts';
import type { FileWatch } from '../file-watch.ts';
import { ListenError } from '../listen-error.ts';
import type { Door } from './door.ts';
import { ClusterRefusal, type NodeContext } from './node-context.ts';

const connectMs = 2_000;
const linksMax = 64;
const minVersion = 'TLSv1.3';

/** The entrance of a carried admin connection; any other entrance is a listener's settings. */
export const adminEntrance = 'admin';

export class LinkPort {
  readonly #context: NodeContext;
  readonly #door: Door;
  readonly #links = new Set<Link>();
  #certificates: NodeCertificates | null = null;
  #listener: Listener | TlsListener | null = null;
  #watch: FileWatch | null = null;
  #isHome = false;

  constructor(context: NodeContext, door: Door) {
    this.#context = context;
    this.#door = door;
  }

  /** Null for a node without TLS. */
  get certificates(): NodeCertificates | null {
    return this.#certificates;
  }

  get linkCount(): number {
    return this.#links.size;
  }

  /** @throws ListenError, or ClusterRefusal for an expired certificate */
  async open(): Promise<void> {
    const { cluster, clock } = this.#context;
    const certificates = readNodeCertificates(cluster);
    if (certificates !== null && certificates.expiresAtMs < clock.wallMs()) {
      const date = new Date(certificates.expiresAtMs).toISOString();
      throw new ClusterRefusal(`the certificate ${cluster.cert} expired at ${date}`);
    }
    this.#certificates = certificates;
    const address = parseAddress(cluster.link)!;
    const accept = (stream: ByteStream): void => this.#accept(stream);
    const tls =
      certificates &&
      ({ ...credentialsOf(certificates), minVersion, requestClientCert: true } as const);
    const listening = tls ? listenTls({ ...address, tls }, accept) : listenTcp(address, accept);
    this.#listener = await listening.catch(cause => {
      throw new ListenError(address, cause);
    });
    const files = Object.values(pemFiles(cluster) ?? {});
    this.#watch = this.#door.front.rereads.watch(files, async () => this.reload());
  }

  /** Reads the certificates again, for new links. Files that cannot be used change nothing. */
  reload(): void {
    const { cluster, alarms } = this.#context;
    if (this.#listener === null || !('updateSecureContext' in this.#listener)) return;
    try {
      const certificates = readNodeCertificates(cluster)!;
      this.#listener.updateSecureContext(credentialsOf(certificates));
      this.#certificates = certificates;
      alarms.set('certificates', null);
    } catch (error) {
      alarms.set('certificates', `the node keeps its certificates: ${(error as Error).message}`);
    }
  }

  /** Connects to the link port of `node`, which has to prove its name. */
  async connect(node: string, link: string): Promise<ByteStream> {
    const options = {
      ...parseAddress(link)!,
      timeoutMs: connectMs,
      signal: this.#context.stopping,
    };
    if (this.#certificates === null) return connectTcp(options);
    return connectTls({
      ...options,
      tls: { ...this.#certificates.pem, minVersion, serverName: node },
    });
  }

  /** Only a home accepts links; any other node closes them at once. */
  setHome(isHome: boolean): void {
    this.#isHome = isHome;
    if (!isHome) for (const link of this.#links) link.close();
  }

  async close(): Promise<void> {
    this.setHome(false);
    this.#watch?.close();
    await this.#listener?.close();
  }

  #accept(connection: ByteStream): void {
    if (!this.#isHome || this.#links.size >= linksMax) {
      connection.destroy();
      return;
    }
    const { clock, cluster, counters } = this.#context;
    let link: Link | undefined;
    let isNode = false;
    let node = '';
    let isClosed = false;
    link = new Link(
      connection,
      clock,
      {
        onHello: hello => {
          isNode = this.#isNode(hello, connection);
          node = String(hello.node);
          if (!isNode) connection.destroy();
        },
        onStream: (stream, entrance, { port }) => {
          const { route } = this.#door;
          if (!isNode || route?.isLocal !== true) stream.destroy();
          else if (entrance === adminEntrance) route.administer(stream, Number(port));
          else route.serve(stream, entrance, undefined, node);
        },
        onEvict: () => {
          counters.clusterStreamsEvicted += 1;
        },
        onClose: () => {
          isClosed = true;
          if (link !== undefined) this.#links.delete(link);
        },
      },
      {
        hello: { cluster: cluster.name, node: cluster.node },
        silenceMsMax: cluster.takeoverSeconds * 1000,
      },
    );
    if (!isClosed) this.#links.add(link);
  }

  #isNode({ cluster, node }: LinkFields, { peerCertificate }: ByteStream): boolean {
    if (cluster !== this.#context.cluster.name || typeof node !== 'string') return false;
    return (
      this.#certificates === null ||
      peerCertificate?.subjectAltNames.includes(`DNS:${node}`) === true
    );
  }
}

function credentialsOf({ pem: { ca, cert, key } }: NodeCertificates): TlsCredentials {
  return { ca, certificates: [{ cert, key }] };
}
