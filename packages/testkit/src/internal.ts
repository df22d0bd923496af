/** Names for Godwit's own packages. They may change in any release. */

export { launcher, sourceLauncher } from './command.ts';
export { isLongRun, repeats } from './repeats.ts';
