export { checkArguments, main } from './main.ts';
