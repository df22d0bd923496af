// HiveMQ's client reads the stream `readings` from its second message, and then works the queue
// `jobs`, where it refuses each first attempt. It prints every message with its last user property.
import com.hivemq.client.mqtt.MqttGlobalPublishFilter;
import com.hivemq.client.mqtt.datatypes.MqttQos;
import com.hivemq.client.mqtt.mqtt5.Mqtt5Client;
import com.hivemq.client.mqtt.mqtt5.Mqtt5ClientConfig;
import com.hivemq.client.mqtt.mqtt5.advanced.interceptor.qos1.Mqtt5IncomingQos1Interceptor;
import com.hivemq.client.mqtt.mqtt5.message.publish.Mqtt5Publish;
import com.hivemq.client.mqtt.mqtt5.message.publish.puback.Mqtt5PubAckBuilder;
import com.hivemq.client.mqtt.mqtt5.message.publish.puback.Mqtt5PubAckReasonCode;
import java.net.URI;

class HivemqStreams {
  public static void main(String[] args) throws Exception {
    var url = new URI(args[0]);
    var refuser = new Mqtt5IncomingQos1Interceptor() {
      public void onPublish(Mqtt5ClientConfig config, Mqtt5Publish job, Mqtt5PubAckBuilder answer) {
        if (lastProperty(job).equals("attempt=1")) {
          answer.reasonCode(Mqtt5PubAckReasonCode.UNSPECIFIED_ERROR);
        }
      }
    };
    var client = Mqtt5Client.builder().serverHost(url.getHost()).serverPort(url.getPort())
        .advancedConfig().interceptors().incomingQos1Interceptor(refuser).applyInterceptors()
        .applyAdvancedConfig().buildBlocking();
    // The library matches topics against its own filters, so only a global listener gets these.
    try (var messages = client.publishes(MqttGlobalPublishFilter.ALL)) {
      client.connect();
      client.subscribeWith().topicFilter("$stream/readings").qos(MqttQos.AT_LEAST_ONCE)
          .userProperties().add("stream-offset", "offset:2").applyUserProperties().send();
      for (int i = 0; i < 4; i++) {
        if (i == 2) client.subscribeWith().topicFilter("$queue/jobs").send();
        var message = messages.receive();
        System.out.println(message.getTopic() + " " + new String(message.getPayloadAsBytes())
            + " " + lastProperty(message));
      }
    }
    System.in.read();
    System.exit(0);
  }

  static String lastProperty(Mqtt5Publish message) {
    var all = message.getUserProperties().asList();
    var last = all.get(all.size() - 1);
    return last.getName() + "=" + last.getValue();
  }
}
