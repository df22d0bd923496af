/** All cases, in the order of the specification. */
import type { ConformanceCase } from '../case/conformance-case.ts';
import { authCases } from './connect/auth.ts';
import { connackCases } from './connect/connack.ts';
import { clientIdentifierCases, connectCases } from './connect/connect.ts';
import { connectLimitsCases } from './connect/connect-limits.ts';
import { connectSessionCases } from './connect/connect-session.ts';
import { connectWillCases } from './connect/connect-will.ts';
import { enhancedAuthCases } from './connect/enhanced-auth.ts';
import { deliveryCases } from './delivery.ts';
import { disconnectCases } from './disconnect.ts';
import { flowControlCases } from './flow-control.ts';
import {
  fixedHeaderCases,
  packetIdentifierCases,
  propertyCases,
  variableByteIntegerCases,
} from './format.ts';
import { pingCases } from './ping.ts';
import { acknowledgementCases } from './publish/acknowledgement.ts';
import { publishCases } from './publish/publish.ts';
import { publishExpiryCases } from './publish/publish-expiry.ts';
import { publishOverlapCases } from './publish/publish-overlap.ts';
import { publishPropertiesCases } from './publish/publish-properties.ts';
import { publishRetainCases } from './publish/publish-retain.ts';
import { qosReceiverCases } from './publish/qos-receiver.ts';
import { qosSenderCases } from './publish/qos-sender.ts';
import { redeliveryCases } from './publish/redelivery.ts';
import { sessionCases } from './session.ts';
import { sharedDeliveryCases, sharedSubscriptionCases } from './shared-subscriptions.ts';
import { stringCases } from './strings.ts';
import { lackingSubscribeCases, malformedSubscribeCases, subackCases } from './subscribe.ts';
import { noLocalCases, subscriptionCases } from './subscription.ts';
import { topicAliasCases } from './topic-alias.ts';
import { dollarTopicCases, topicFilterCases, topicNameCases } from './topics.ts';
import { malformedUnsubscribeCases, unsubscribeCases } from './unsubscribe.ts';
import { webSocketCases } from './web-socket.ts';

export const cases: readonly ConformanceCase[] = [
  ...stringCases,
  ...variableByteIntegerCases,
  ...fixedHeaderCases,
  ...packetIdentifierCases,
  ...propertyCases,
  ...connectCases,
  ...clientIdentifierCases,
  ...connectSessionCases,
  ...connectWillCases,
  ...connectLimitsCases,
  ...connackCases,
  ...publishCases,
  ...publishRetainCases,
  ...publishPropertiesCases,
  ...publishExpiryCases,
  ...topicAliasCases,
  ...publishOverlapCases,
  ...acknowledgementCases,
  ...malformedSubscribeCases,
  ...subackCases,
  ...lackingSubscribeCases,
  ...subscriptionCases,
  ...noLocalCases,
  ...malformedUnsubscribeCases,
  ...unsubscribeCases,
  ...pingCases,
  ...disconnectCases,
  ...authCases,
  ...enhancedAuthCases,
  ...sessionCases,
  ...qosReceiverCases,
  ...qosSenderCases,
  ...redeliveryCases,
  ...deliveryCases,
  ...topicNameCases,
  ...topicFilterCases,
  ...dollarTopicCases,
  ...sharedSubscriptionCases,
  ...sharedDeliveryCases,
  ...flowControlCases,
  ...webSocketCases,
];
