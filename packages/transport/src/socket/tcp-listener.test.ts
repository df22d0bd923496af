import { tcpContract } from '../testing/tcp-contract.ts';
import { listenTcp } from './tcp-listener.ts';

tcpContract('tcp', listenTcp);
