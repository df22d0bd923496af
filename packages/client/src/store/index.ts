export type { SessionStore } from '../journal/journal.ts';
export type { StoreChanges, StoreTable } from './store-table.ts';
export { tableStore } from './table-store.ts';
