export { mapMosquittoConf } from './config/mosquitto/mosquitto-conf.ts';
export { readMosquittoConf } from './config/mosquitto/read-conf.ts';
export { backupStore, restoreStore } from './data/backup/backup.ts';
export { hasManifest } from './data/backup-manifest.ts';
export { NotEmptyError } from './data/data-folder.ts';
export { repairStore } from './data/repair/repair.ts';
export type { RepairReport } from './data/repair/repair-report.ts';
export { setAsideLosses, setAsideText } from './data/set-aside-losses.ts';
export {
  compactStore,
  DamageError,
  exportStore,
  importStore,
  inspectStore,
  type QueueReport,
  type StoreReport,
  verifyStore,
} from './data/store.ts';
export {
  type MigrationReport,
  migrateMosquitto,
} from './mosquitto/migrate-mosquitto.ts';
export { MosquittoDbError } from './mosquitto/mosquitto-db.ts';
