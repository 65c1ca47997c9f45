package io.quorate.opentelemetry;

import static org.assertj.core.api.Assertions.assertThat;

import io.opentelemetry.api.OpenTelemetry;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Transport;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.KeyValue;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the example of this module's page. */
class ReadmeTest {
  @Test
  void bus_store_and_endpoint_are_wrapped(@TempDir Path directory) throws Exception {
    NodeId self = NodeId.of("a");
    try (Traces traces = new Traces();
        Environment node =
            Environment.real(EnvironmentOptions.of(self, "page").withDataDirectory(directory))) {
      OpenTelemetry openTelemetry = traces.api();
      MessageBus plainBus =
          MessageBus.open(node, Broker.openInMemory(node, "b"), BusOptions.defaults());
      EventualStore<String, String> store =
          EventualStore.open(
                  node, List.of(self), Codec.STRING, Codec.STRING, EventualOptions.in("profiles"))
              .get(1, TimeUnit.MINUTES);
      Transport transport = node.transport();
      EventLoop loop = node.eventLoop("scores");
      Handler handler = Handler.NONE;

      MessageBus bus = new TracedBus(plainBus, openTelemetry);
      KeyValue<String, String> profiles = new TracedStore<>(store, "profiles", openTelemetry);
      Endpoint scores = TracedEndpoint.open(transport, "scores", loop, handler, openTelemetry);

      profiles.put("ada", "1815").get(1, TimeUnit.MINUTES);
      assertThat(traces.span("put profiles")).isNotNull();
      scores.close();
      bus.close();
    }
  }
}
