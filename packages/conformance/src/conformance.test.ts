import { fail } from 'node:assert/strict';
import { before, suite, test } from 'node:test';
import { SeededRandom } from '@godwit/testkit';
import type { ConformanceCase } from './case/conformance-case.ts';
import { connackCases } from './cases/connect/connack.ts';
import { cases } from './cases/index.ts';
import { lackingSubscribeCases } from './cases/subscribe.ts';
import { failureText } from './runner/report.ts';
import { run } from './runner/run.ts';
import type { CaseResult } from './runner/run-case.ts';
import { type BrokerTargetOptions, brokerSut, brokerTarget } from './testing/broker-target.ts';

/** Runs the cases against brokers with each of these options, and has a test for each case. */
function checks(cases: readonly ConformanceCase[], ...brokers: BrokerTargetOptions[]): void {
  const results: CaseResult[] = [];
  before(async () => {
    for (const options of brokers) {
      const openTarget = () => brokerTarget(options);
      const random = new SeededRandom(1);
      results.push(...(await run({ cases, sut: brokerSut, openTarget, random })));
    }
  });
  for (const { title } of cases) {
    test(title, () => {
      const own = results.filter(result => result.title === title);
      if (own.length < brokers.length) fail('it was not run');
      const failures = own.filter(({ outcome }) => outcome === 'failed');
      if (failures.length > 0) fail(failures.map(failureText).join('\n'));
    });
  }
}

suite('our broker', () => checks(cases, {}));

suite('our broker with a Maximum QoS, small packets and no retained messages:', () => {
  const features = { retain: false };
  const packetBytesMax = 1024;
  checks(
    connackCases,
    { features, limits: { packetBytesMax, maximumQoS: 0 } },
    { features, limits: { packetBytesMax, maximumQoS: 1 } },
  );
});

suite('our broker with plain subscriptions only:', () => {
  const features = {
    wildcardSubscriptions: false,
    sharedSubscriptions: false,
    subscriptionIdentifiers: false,
  };
  checks(lackingSubscribeCases, { features });
});
