/** Names for Godwit's own packages. They may change in any release. */

export { remoteLibraryFault } from './config/remote-warnings.ts';
export { FirstHomeFlows } from './homes/first-home-flows.ts';
export { handOverParts } from './homes/hand-over.ts';
export { OtherHomeFlows } from './homes/other-home-flows.ts';
