import { test } from 'node:test';
import { tcpContract } from '@godwit/transport/tcp-contract';
import { nativeMissing } from '../src/load-sockets.ts';
import { listenNative } from '../src/native-listener.ts';

const missing = nativeMissing();

if (missing === null) tcpContract('native tcp', listenNative);
else test('native tcp', { skip: missing }, () => {});
