package io.quorate.benchmarks.features;

import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.tracing.handler.PropagatingReceiverTracingObservationHandler;
import io.micrometer.tracing.handler.PropagatingSenderTracingObservationHandler;
import io.micrometer.tracing.otel.bridge.OtelCurrentTraceContext;
import io.micrometer.tracing.otel.bridge.OtelPropagator;
import io.micrometer.tracing.otel.bridge.OtelTracer;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Tracer;
import io.quorate.spring.QuorateTopics;
import io.quorate.spring.TopicListener;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;

/** Measures {@link TopicListener} methods. Each application is a cluster of one node, on disk. */
record SpringListenerRows(Path directory, Turns turns) {
  @EnableAutoConfiguration
  static class Application {}

  record Orders(ListenerLoad load) {
    @TopicListener(topic = "orders", group = "bench")
    void handle(byte[] payload) {
      load.handle(payload);
    }
  }

  List<FeatureFigure> listeners() throws Exception {
    List<FeatureFigure> figures = new ArrayList<>();
    SpanCounter spans = new SpanCounter();
    try (ConfigurableApplicationContext plain = start(ObservationRegistry.NOOP, false);
        ConfigurableApplicationContext observed = start(timersAndTraces(spans.sdk()), false);
        ConfigurableApplicationContext virtual = start(ObservationRegistry.NOOP, true)) {
      for (int bytes : SubscriberRows.MESSAGE_BYTES) {
        String listener = "a `@TopicListener` for " + bytes + " B";
        figures.add(
            turns
                .compare(messages(observed, bytes), messages(plain, bytes))
                .cpuMicros(listener + ", with timers and traces", "without"));
        figures.add(
            turns
                .compare(messages(virtual, bytes), messages(plain, bytes))
                .cpuMicros(listener + ", on virtual threads", "platform threads"));
      }
    }
    spans.requireTraces();
    return figures;
  }

  private Turns.Contender messages(ConfigurableApplicationContext application, int bytes) {
    QuorateTopics topics = application.getBean(QuorateTopics.class);
    ListenerLoad load = application.getBean(Orders.class).load();
    return load.through(topics.get("orders", byte[].class), bytes, turns);
  }

  private ConfigurableApplicationContext start(ObservationRegistry observations, boolean virtual)
      throws IOException {
    ApplicationContextInitializer<GenericApplicationContext> beans =
        context -> {
          context.registerBean(ObservationRegistry.class, () -> observations);
          context.registerBean(Orders.class, () -> new Orders(new ListenerLoad()));
        };
    return new SpringApplicationBuilder(Application.class)
        .initializers(beans)
        .properties(
            "spring.main.banner-mode=off",
            "spring.main.web-application-type=none",
            "spring.main.register-shutdown-hook=false",
            "spring.threads.virtual.enabled=" + virtual,
            "logging.level.root=warn",
            "quorate.directory=" + Files.createTempDirectory(directory, "spring"),
            "quorate.topics.orders.partitions=1",
            "quorate.topics.orders.overflow=drop-oldest")
        .run();
  }

  private static ObservationRegistry timersAndTraces(OpenTelemetry sdk) {
    Tracer spans = sdk.getTracer("bench");
    OtelTracer tracer = new OtelTracer(spans, new OtelCurrentTraceContext(), _ -> {});
    OtelPropagator headers = new OtelPropagator(sdk.getPropagators(), spans);
    ObservationRegistry registry = ObservationRegistry.create();
    registry
        .observationConfig()
        .observationHandler(new PropagatingSenderTracingObservationHandler<>(tracer, headers))
        .observationHandler(new PropagatingReceiverTracingObservationHandler<>(tracer, headers))
        .observationHandler(
            DefaultMeterObservationHandler.builder(new SimpleMeterRegistry()).build());
    return registry;
  }
}
