export { configuredCertificates } from './certificate-dates.ts';
export { configJsonSchema, configToml, referenceToml } from './config-toml.ts';
export { shownChanges } from './config-values.ts';
export { parseSettings, type SettingInFile, settingsToml } from './settings-file.ts';
export { hidden, shownConfig } from './shown-config.ts';
