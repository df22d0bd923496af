import { systemClock } from '@godwit/runtime';
import { byteStreamContract, type StreamPair } from '../testing/contract.ts';
import { memoryPair } from './memory-stream.ts';

const makePair = async (): Promise<StreamPair> => {
  const [near, far] = memoryPair(systemClock.defer);
  return { near, far, close: async () => {} };
};
byteStreamContract('memory', makePair, 500_000);
