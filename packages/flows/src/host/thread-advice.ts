/** What an operator can do when a flow falls behind because its thread is saturated. */
import { everyHomeFault } from '../config/every-home-fault.ts';
import type { FlowSettings, FlowsSettings } from '../config/settings.ts';

export function threadAdvice(
  flow: FlowSettings,
  all: FlowsSettings,
  flowsOnThread: number,
): string {
  const cures = flowsOnThread > 1 ? ['raise threads.flows'] : [];
  if (flow.everyHome)
    cures.push('add homes for its new messages (threads.homes, or more machines)');
  else if (everyHomeFault(flow, all) === null)
    cures.push('set everyHome = true, which gives the flow a thread for each home (threads.homes)');
  else cures.push('divide the flow by topic among several threads (threads.flows)');
  return `its thread is fully busy; ${cures.join(', or ')}`;
}
