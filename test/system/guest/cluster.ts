/** The chart's cluster mode in three real pods, by the manual's page on clusters. */
import { doesNotMatch } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { manualBlock } from '../../support/platforms/host.ts';
import { Ledger } from './ledger.ts';
import { desk, get, rolledOut, runSteps } from './trial.ts';

const printed = (text: string): string => manualBlock('operate/cluster.md', text);
/** Asks for the status without starting Node, which takes the guest a minute. */
const askStatus = String.raw`exec <> /dev/tcp/127.0.0.1/9090; printf "GET /api/v1/cluster HTTP/1.0\r\nHost: localhost\r\n\r\n" >&0; cat`;
let ledger: Ledger;

/** Runs a command, and waits until the cluster has no problem. */
async function change(command: string): Promise<void> {
  await desk.run(command);
  await rolledOut('plant');
  await desk.until(`kubectl exec plant-1 -- bash -c '${askStatus}' | grep -F '"problems":[]'`);
}

async function losesNothing(command: string): Promise<object> {
  await ledger.during(() => change(command));
  // containerd logs this line when a pod has not stopped within its grace period.
  doesNotMatch(await desk.run('guest journalctl --unit containerd'), /Kill container/);
  return ledger.check();
}

await runSteps(
  {
    async 'three pods form a cluster as printed'() {
      await desk.run('guest systemctl start kubelet kube-proxy');
      writeFileSync('cluster-values.yaml', printed('# cluster-values.yaml'));
      await change(printed('helm install'));
      await desk.run('kubectl exec -i plant-1 -- godwit ctl add-user ada', 'secret\n');
      ledger = await new Ledger(await get('service/plant', '.spec.clusterIP')).open();
    },
    'a deleted pod loses nothing': () => losesNothing('kubectl delete pod plant-2'),
    'a rolling update loses nothing': () =>
      losesNothing('helm upgrade plant distribution/helm/godwit --reuse-values --set env.ROUND=2'),
    'the chart uninstalls': () => desk.run('helm uninstall plant; kubectl delete pods --all'),
  },
  'kubectl get pods; kubectl logs statefulset/plant --all-pods --tail 100',
);
