// Drives HiveMQ's client (MQTT 5.0). clients.test.ts describes the input and output.
import com.hivemq.client.mqtt.MqttGlobalPublishFilter;
import com.hivemq.client.mqtt.datatypes.MqttQos;
import com.hivemq.client.mqtt.mqtt5.Mqtt5AsyncClient;
import com.hivemq.client.mqtt.mqtt5.Mqtt5Client;
import java.io.FileInputStream;
import java.net.URI;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.TrustManagerFactory;

class HivemqClient {
  static Mqtt5AsyncClient client;

  public static void main(String[] args) throws Exception {
    var url = new URI(args[0]);
    var builder = Mqtt5Client.builder().serverHost(url.getHost()).serverPort(url.getPort())
        .automaticReconnectWithDefaultConfig()
        .willPublish().topic("will").payload("gone".getBytes()).qos(MqttQos.AT_LEAST_ONCE)
        .applyWillPublish()
        // The library renews its subscription by itself. The broker answers this request after that.
        .addConnectedListener(context -> client.unsubscribeWith().topicFilter("none").send()
            .thenRun(() -> System.out.println("ready")));
    if (url.getScheme().equals("mqtts")) {
      builder = builder.sslConfig().trustManagerFactory(trust()).applySslConfig();
    }
    client = builder.buildAsync();
    client.publishes(MqttGlobalPublishFilter.ALL, message -> System.out.println(
        "message " + message.getQos().getCode() + " " + new String(message.getPayloadAsBytes())));
    client.subscribeWith().topicFilter("down").send();
    client.connect().join();
    for (var input = new Scanner(System.in); input.hasNextInt(); ) {
      var qos = MqttQos.fromCode(input.nextInt());
      var pending = new CompletableFuture<?>[input.nextInt()];
      for (int i = 0; i < pending.length; i++) {
        pending[i] = client.publishWith().topic("up").qos(qos).payload(("" + i).getBytes()).send();
      }
      CompletableFuture.allOf(pending).join();
      System.out.println("published");
    }
    System.exit(0);
  }

  static TrustManagerFactory trust() throws Exception {
    var store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null);
    try (var file = new FileInputStream(System.getenv("SSL_CERT_FILE"))) {
      store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(file));
    }
    var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    return factory;
  }
}
