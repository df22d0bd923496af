/** Large payloads, to subscribers that read as fast as they come, and to some that do not. */
import type { Study } from '../study.ts';
import { loadPart } from './load-part.ts';

const megabyte = ['-s', '1000000'];
const hundred = ['-s', '100000000', '-q', '1', '-w', '1'];

export const large: Study = {
  name: 'large',
  title: 'payloads of 1 MB and 100 MB',
  parts: [
    { name: '1 MB', args: ['pair', '-n', '4', '-w', '4', ...megabyte], seconds: 3 },
    {
      name: '1 MB, QoS 1',
      args: ['pair', '-n', '4', '-w', '4', '-q', '1', ...megabyte],
      seconds: 3,
    },
    {
      name: '1 MB, 20 slow readers',
      args: ['fan', '-n', '5', '-r', '20', ...megabyte, '--slow', '20', '--slow-rate', '100000'],
      seconds: 15,
    },
    { name: '100 MB', args: ['pair', '-n', '1', ...hundred], seconds: 10 },
    {
      name: '100 MB, 3 slow readers',
      args: ['fan', '-n', '1', ...hundred, '--slow', '3', '--slow-rate', '10000000'],
      seconds: 15,
    },
  ].map(loadPart),
};
