export { configuredCertificates } from './certificate-dates.ts';
export { configJsonSchema, configToml, referenceToml } from './config-toml.ts';
export { shownChanges } from './config-values.ts';
export { shownConfig } from './shown-config.ts';
