package io.quorate.benchmarks.features;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.Metrics;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TypedTopic;
import io.quorate.micrometer.MicrometerMetrics;
import io.quorate.opentelemetry.TracedBus;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/** Measures subscribers with metrics or traces. Their broker is in memory, so it hides no cost. */
record SubscriberRows(Turns turns) {
  static final List<Integer> MESSAGE_BYTES = List.of(100, 16_384);

  /** A node with a broker and one subscriber. */
  private static final class Node implements AutoCloseable {
    final ListenerLoad load = new ListenerLoad();
    final Environment environment;
    final Broker broker;
    final MessageBus bus;
    final TypedTopic<byte[]> topic;

    Node(Metrics metrics, UnaryOperator<MessageBus> wrap) throws Exception {
      environment =
          Environment.real(EnvironmentOptions.of(NodeId.of("a"), "bench").withMetrics(metrics));
      broker = Broker.openInMemory(environment, "main");
      bus = wrap.apply(MessageBus.open(environment, broker, BusOptions.defaults()));
      TopicOptions options =
          TopicOptions.of(TopicKind.DURABLE).withPartitions(1).withOverflow(Overflow.DROP_OLDEST);
      bus.create("orders", options).get();
      topic = TypedTopic.of(bus, "orders", Codec.BYTES);
      topic.subscribe(SubscribeOptions.group("bench"), (value, _) -> load.handle(value)).get();
    }

    @Override
    public void close() {
      bus.close();
      broker.close();
      environment.close();
    }
  }

  List<FeatureFigure> subscribers() throws Exception {
    List<FeatureFigure> figures = new ArrayList<>();
    SpanCounter spans = new SpanCounter();
    try (Node bare = new Node(Metrics.NONE, bus -> bus);
        Node metered = new Node(new MetricsRegistry(), bus -> bus);
        Node micrometer = new Node(new MicrometerMetrics(new SimpleMeterRegistry()), bus -> bus);
        Node traced = new Node(Metrics.NONE, bus -> new TracedBus(bus, spans.sdk()))) {
      figures.addAll(compare("the default metrics", metered, bare));
      figures.addAll(compare("Micrometer's metrics", micrometer, bare));
      figures.addAll(compare("OpenTelemetry's traces", traced, bare));
    }
    spans.requireTraces();
    return figures;
  }

  private List<FeatureFigure> compare(String extra, Node ours, Node bare) throws Exception {
    List<FeatureFigure> figures = new ArrayList<>();
    for (int bytes : MESSAGE_BYTES) {
      figures.add(
          turns
              .compare(
                  ours.load.through(ours.topic, bytes, turns),
                  bare.load.through(bare.topic, bytes, turns))
              .cpuMicros("a message of " + bytes + " B with " + extra, "without"));
    }
    return figures;
  }
}
