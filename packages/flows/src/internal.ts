/** Names for Godwit's own packages. They may change in any release. */

export { remoteLibraryFault } from './config/remote-warnings.ts';
