/** Runs before the package is packed: writes the help texts of features and limits into `dist`. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { brokerFieldTexts } from './field-texts.ts';

const file = new URL('../../dist/config/field-texts.json', import.meta.url);
const json = JSON.stringify([...brokerFieldTexts()]);

// Another process may be packing the file, so a current one is not rewritten.
if (!existsSync(file) || readFileSync(file, 'utf8') !== json) writeFileSync(file, json);
