/**
 * 50 subscribers that do not read what 20 others get: what they cost these, and the server's memory.
 * Each is sent 1.6 MB a second, so that every bound is met within seconds.
 */
import type { Study } from '../study.ts';
import { loadPart } from './load-part.ts';

const healthy = ['fan', '-n', '20', '-r', '100', '-s', '16000'];
const slow = ['--slow', '50', '--slow-rate'];

export const slowReaders: Study = {
  name: 'slow-readers',
  title: '20 subscribers that read, 50 that do not; 16 kB, 100 messages a second to each',
  parts: [
    { name: 'none', args: [] },
    { name: 'nothing read', args: [...slow, '0'] },
    { name: '10 kB/s read', args: [...slow, '10000'] },
    { name: 'QoS 1, nothing read', args: ['-q', '1', ...slow, '0'] },
  ].map(({ name, args }) => loadPart({ name, args: [...healthy, ...args], seconds: 20 })),
};
