/** One broker in a real pod, by the manual's page on Kubernetes. */
import { equal, rejects } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { manualBlock, password } from '../../support/platforms/host.ts';
import { Ledger } from './ledger.ts';
import { desk, get, rolledOut, runSteps } from './trial.ts';

const printed = (text: string): string => manualBlock('operate/kubernetes.md', text);
const upgrade = 'helm upgrade godwit distribution/helm/godwit --reuse-values';
const inPod = 'kubectl exec godwit-0 --';
let publish: string;
let ledger: Ledger;

async function replacePod(command: string): Promise<void> {
  await desk.run(command);
  await rolledOut('godwit');
}

/** Lets the pod read its volume at 20 kB a second, for longer than a liveness probe would wait. */
async function startSlowly(): Promise<void> {
  const disk = `/dev/${await get('pvc/data-godwit-0', '.spec.volumeName')}`;
  const limit = (rate: string): string =>
    `guest 'echo $(lsblk -dno MAJ:MIN ${disk}) rbps=${rate} > /sys/fs/cgroup/kubepods.slice/io.max'`;
  await desk.run(`kubectl scale statefulset/godwit --replicas 0; kubectl delete pods --all
    guest sysctl vm.drop_caches=1; ${limit('20000')}; kubectl scale statefulset/godwit --replicas 1`);
  await desk.until('kubectl logs godwit-0');
  await desk.run('guest sleep 180');
  equal(await get('pod/godwit-0', '..started'), 'false');
  await rejects(desk.run(publish), /refused/);
  await replacePod(limit('max'));
}

await runSteps(
  {
    async 'the chart installs as printed'() {
      await desk.run('guest systemctl start kubelet kube-proxy');
      writeFileSync('my-values.yaml', printed('# my-values.yaml'));
      await desk.converse(printed('helm upgrade --install'), password);
      await rolledOut('godwit');
      const host = await get('service/godwit', '.spec.clusterIP');
      publish = `mosquitto_pub -h ${host} -q 1 -t hello -m world -u ada -P secret`;
      await desk.until(publish);
      await desk.run(`${inPod} getent hosts godwit godwit-admin`);
      ledger = await new Ledger(host).open();
    },
    async 'a changed Secret adds a user without a restart'() {
      await desk.converse(printed('--dry-run'), password);
      await desk.until(publish.replace('ada', 'bob'));
      await rolledOut('godwit');
    },
    'an upgrade lowers the memory limit': () =>
      ledger.during(() =>
        replacePod(
          `${upgrade} --set resources.limits.memory=256Mi,resources.requests.memory=256Mi`,
        ),
      ),
    'the pod is deleted': () => ledger.during(() => replacePod('kubectl delete pod godwit-0')),
    async 'the broker refuses messages before the kernel kills it'() {
      equal(Number(await desk.run(`${inPod} cat /sys/fs/cgroup/memory.max`)), 256 * 1024 ** 2);
      await ledger.fillMemory();
      await rolledOut('godwit');
      return desk.run(`${inPod} grep VmHWM /proc/1/status`);
    },
    'a start of three minutes is not cut short, and gets no clients': startSlowly,
    async 'with a full volume, the subscriber still gets every acknowledged message'() {
      await rejects(desk.run(`${inPod} fallocate -l 9G /var/lib/godwit/ballast`), /No space/);
      const admin = await get('service/godwit-admin', '.spec.clusterIP');
      await ledger.fillDisk(desk.until(`curl -s ${admin}:9090/readyz | grep 'storage is full'`));
      await desk.until('kubectl wait pod/godwit-0 --for condition=Ready=false');
      return ledger.check();
    },
    'the chart uninstalls': () => desk.run('helm uninstall godwit; kubectl delete pods --all'),
  },
  'kubectl describe pods; kubectl logs godwit-0',
);
