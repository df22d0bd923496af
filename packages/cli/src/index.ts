export { checkArguments, commands, main } from './main.ts';
