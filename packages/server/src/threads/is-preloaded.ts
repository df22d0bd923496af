/** Notices monitoring agents, which are loaded before the program and measure Node's event loop. */

const preloadOption =
  /(?:^|[\s"])(?:-r|--require|--import|--(?:experimental[-_])?loader)(?:[\s="]|$)/;

/** Whether Node was told to load a module before the program. */
export function isPreloaded({
  execArgv,
  env,
}: Pick<NodeJS.Process, 'execArgv' | 'env'> = process): boolean {
  return [...execArgv, env.NODE_OPTIONS ?? ''].some(text => preloadOption.test(text));
}
