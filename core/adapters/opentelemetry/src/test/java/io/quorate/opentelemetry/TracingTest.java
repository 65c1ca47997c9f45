package io.quorate.opentelemetry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.baggage.Baggage;
import io.opentelemetry.api.baggage.propagation.W3CBaggagePropagator;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.Scope;
import io.opentelemetry.context.propagation.ContextPropagators;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.context.propagation.TextMapPropagator;
import io.opentelemetry.context.propagation.TextMapSetter;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.KeyValue;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TracingTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");

  private final Traces traces = new Traces();

  private static Environment node(NodeId id) {
    return Environment.real(EnvironmentOptions.of(id, "traces"));
  }

  private static <T> T await(CompletableFuture<T> future) throws Exception {
    return future.get(1, TimeUnit.MINUTES);
  }

  @Test
  void a_subscriber_goes_on_with_the_trace_of_the_publisher() throws Exception {
    try (Environment node = node(A);
        MessageBus plain =
            MessageBus.open(node, Broker.openInMemory(node, "b"), BusOptions.defaults());
        MessageBus bus = new TracedBus(plain, traces.api())) {
      await(bus.create("models", TopicOptions.of(TopicKind.MEMORY)));
      CompletableFuture<String> seen = new CompletableFuture<>();
      await(
          bus.subscribe(
              "models",
              SubscribeOptions.group("replicas"),
              delivery -> seen.complete(Span.current().getSpanContext().getTraceId())));
      String trace =
          traces.trace("train", () -> await(bus.publish("models", Message.of("model 7"))));

      assertThat(await(seen)).isEqualTo(trace);
      SpanData process = traces.span("process models");
      assertThat(process.getParentSpanId()).isEqualTo(traces.span("publish models").getSpanId());
      assertThat(attribute(process, "messaging.operation.type")).isEqualTo("process");
      assertThat(attribute(process, "messaging.consumer.group.name")).isEqualTo("replicas");
    }
  }

  @Test
  void a_forwarded_message_leaves_the_state_of_its_former_trace_behind() throws Exception {
    try (Environment node = node(A);
        MessageBus plain =
            MessageBus.open(node, Broker.openInMemory(node, "b"), BusOptions.defaults());
        MessageBus bus = new TracedBus(plain, traces.api())) {
      await(bus.create("models", TopicOptions.of(TopicKind.MEMORY)));
      CompletableFuture<Message> got = new CompletableFuture<>();
      await(
          plain.subscribe(
              "models", SubscribeOptions.defaults(), next -> got.complete(next.message())));
      Message old =
          Message.of("model 7")
              .withHeader("traceparent", "00-" + "a".repeat(32) + "-" + "b".repeat(16) + "-01")
              .withHeader("tracestate", "vendor=old");

      await(bus.publish("models", old));

      assertThat(await(got).headers().get("traceparent"))
          .contains(traces.span("publish models").getTraceId());
      assertThat(await(got).headers()).containsEntry("tracestate", "");
    }
  }

  private static String attribute(SpanData span, String name) {
    return span.getAttributes().get(AttributeKey.stringKey(name));
  }

  @Test
  void spans_name_the_messaging_system_and_the_kind_of_error() throws Exception {
    try (Environment node = node(A);
        MessageBus plain =
            MessageBus.open(node, Broker.openInMemory(node, "b"), BusOptions.defaults());
        MessageBus bus = new TracedBus(plain, "kafka", traces.api())) {
      CompletableFuture<?> published = bus.publish("nowhere", Message.of("1"));
      assertThatThrownBy(() -> await(published)).isNotNull();
      SpanData span = traces.span("publish nowhere");
      assertThat(attribute(span, "messaging.system")).isEqualTo("kafka");
      assertThat(attribute(span, "messaging.operation.type")).isEqualTo("send");
      assertThat(attribute(span, "error.type")).startsWith("io.quorate.").endsWith("Exception");
    }
  }

  @Test
  void a_request_without_an_answer_has_a_span() throws Exception {
    try (Environment a = node(A);
        Environment b = node(B)) {
      a.transport().setPeer(B, b.transport().address());
      Forgetful forgetful = new Forgetful();
      TracedEndpoint.open(b.transport(), "scores", b.eventLoop("scores"), forgetful, traces.api());
      Endpoint scores =
          TracedEndpoint.open(
              a.transport(), "scores", a.eventLoop("scores"), Handler.NONE, traces.api());
      while (!forgetful.asked) {
        CompletableFuture<byte[]> answer = scores.request(B, new byte[1], Duration.ofMillis(500));
        assertThatThrownBy(() -> await(answer)).isNotNull();
      }
      assertThat(attribute(traces.span("answer scores"), "error.type")).isEqualTo("timeout");
    }
  }

  /** Never answers. */
  private static final class Forgetful implements Handler {
    private volatile boolean asked;

    @Override
    public void onRequest(Request request) {
      asked = true;
    }
  }

  @Test
  @SuppressWarnings("try") // the scope is used by being open
  void baggage_of_any_length_never_makes_publishing_fail() throws Exception {
    OpenTelemetry baggage =
        OpenTelemetry.propagating(ContextPropagators.create(W3CBaggagePropagator.getInstance()));
    try (Environment node = node(A);
        MessageBus plain =
            MessageBus.open(node, Broker.openInMemory(node, "b"), BusOptions.defaults());
        MessageBus bus = new TracedBus(plain, baggage)) {
      await(bus.create("orders", TopicOptions.of(TopicKind.DURABLE)));
      List<Integer> headers = new CopyOnWriteArrayList<>();
      await(
          plain.subscribe(
              "orders",
              SubscribeOptions.defaults(),
              delivery -> headers.add(delivery.message().headers().size())));
      for (int length : new int[] {8_000, 100_000}) {
        Baggage large = Baggage.builder().put("tenant", "x".repeat(length)).build();
        try (Scope scope = large.makeCurrent()) {
          await(bus.publish("orders", Message.of("1").withKey("k")));
        }
      }
      await(plain.publish("orders", Message.of("last").withKey("k")));
      long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
      while (headers.size() < 3) {
        assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
        Thread.onSpinWait();
      }
      assertThat(headers).containsExactly(1, 0, 0);
    }
  }

  @Test
  void without_a_tracer_a_message_stays_as_it_is() throws Exception {
    try (Environment node = node(A);
        MessageBus plain =
            MessageBus.open(node, Broker.openInMemory(node, "b"), BusOptions.defaults());
        MessageBus bus = new TracedBus(plain, OpenTelemetry.noop())) {
      await(bus.create("models", TopicOptions.of(TopicKind.MEMORY)));
      CompletableFuture<SortedMap<String, String>> headers = new CompletableFuture<>();
      await(
          bus.subscribe(
              "models",
              SubscribeOptions.group("replicas"),
              delivery -> headers.complete(delivery.message().headers())));
      await(bus.publish("models", Message.of("model 7")));
      assertThat(await(headers)).isEmpty();
    }
  }

  @Test
  void a_request_to_another_node_carries_its_trace() throws Exception {
    try (Environment a = node(A);
        Environment b = node(B)) {
      a.transport().setPeer(B, b.transport().address());
      Handler echo =
          new Handler() {
            @Override
            public void onRequest(Request request) {
              request.respond(Span.current().getSpanContext().getTraceId().getBytes());
            }
          };
      TracedEndpoint.open(b.transport(), "scores", b.eventLoop("scores"), echo, traces.api());
      Endpoint scores =
          TracedEndpoint.open(
              a.transport(), "scores", a.eventLoop("scores"), Handler.NONE, traces.api());
      CompletableFuture<byte[]> answer = new CompletableFuture<>();
      String trace =
          traces.trace(
              "ask",
              () ->
                  answer.complete(
                      await(scores.request(B, new byte[] {1, 2}, Duration.ofMinutes(1)))));

      assertThat(new String(await(answer))).isEqualTo(trace);
      assertThat(traces.span("answer scores").getParentSpanId())
          .isEqualTo(traces.span("request scores").getSpanId());
    }
  }

  @Test
  void a_store_has_a_span_for_each_operation(@TempDir Path directory) throws Exception {
    EnvironmentOptions options = EnvironmentOptions.of(A, "traces").withDataDirectory(directory);
    try (Environment node = Environment.real(options);
        KeyValue<String, String> profiles =
            new TracedStore<>(
                await(
                    EventualStore.open(
                        node,
                        List.of(A),
                        Codec.STRING,
                        Codec.STRING,
                        EventualOptions.in("profiles"))),
                "profiles",
                traces.api())) {
      await(profiles.put("ann", "likes tea"));
      assertThat(await(profiles.get("ann")).value()).contains("likes tea");
      assertThat(traces.span("get profiles").getStatus().getStatusCode())
          .isEqualTo(StatusCode.UNSET);

      KeyValue<String, String> again = new TracedStore<>(profiles, "again", traces.api());
      assertThatThrownBy(() -> again.put("ann", "x".repeat(2 << 20)))
          .isInstanceOf(IllegalArgumentException.class);
      assertThat(traces.span("put again").getStatus().getStatusCode()).isEqualTo(StatusCode.ERROR);
    }
  }

  @Test
  void dependent_stages_run_in_the_span_of_the_caller() throws Exception {
    CompletableFuture<String> operation = new CompletableFuture<>();
    CompletableFuture<String> seen = new CompletableFuture<>();
    traces.trace(
        "caller",
        () ->
            around(operation)
                .thenRun(() -> seen.complete(Span.current().getSpanContext().getSpanId())));

    operation.complete("done");

    assertThat(seen).isCompletedWithValue(traces.span("caller").getSpanId());
  }

  @Test
  void cancelling_the_future_cancels_the_operation() {
    CompletableFuture<String> operation = new CompletableFuture<>();
    CompletableFuture<String> traced = around(operation);
    traced.cancel(true);
    assertThat(operation).isCancelled();
    assertThat(traced).isCancelled();
  }

  private CompletableFuture<String> around(CompletableFuture<String> operation) {
    return AsyncSpanRecorder.around(
        traces.api().getTracer("test").spanBuilder("operation"), () -> operation);
  }

  @Test
  void a_rejected_message_has_a_failed_span() throws Exception {
    try (Environment node = node(A);
        MessageBus bus = new TracedBus(plainBus(node), traces.api())) {
      await(bus.subscribe("orders", SubscribeOptions.defaults(), next -> next.reject("no JSON")));
      await(bus.publish("orders", Message.of("1")));
      assertThat(attribute(traces.span("process orders"), "error.type")).isEqualTo("rejected");
    }
  }

  private static MessageBus plainBus(Environment node) throws Exception {
    MessageBus bus = MessageBus.open(node, Broker.openInMemory(node, "b"), BusOptions.defaults());
    await(bus.create("orders", TopicOptions.of(TopicKind.DURABLE)));
    return bus;
  }

  private static Message passedThrough(TextMapPropagator propagator, Message message)
      throws Exception {
    try (Environment node = node(A);
        MessageBus bus =
            new TracedBus(
                plainBus(node), OpenTelemetry.propagating(ContextPropagators.create(propagator)))) {
      CompletableFuture<Message> got = new CompletableFuture<>();
      await(
          bus.subscribe(
              "orders", SubscribeOptions.defaults(), next -> got.complete(next.message())));
      await(bus.publish("orders", message));
      return await(got);
    }
  }

  @Test
  void a_node_without_a_tracer_forwards_the_trace_of_a_message() throws Exception {
    Message traced =
        Message.of("1")
            .withHeader("traceparent", "00-" + "a".repeat(32) + "-" + "b".repeat(16) + "-01");
    assertThat(passedThrough(W3CTraceContextPropagator.getInstance(), traced).headers())
        .isEqualTo(traced.headers());
  }

  @Test
  void a_propagator_that_fails_loses_no_message() throws Exception {
    assertThat(passedThrough(new Unruly(), Message.of("1")).text()).isEqualTo("1");
  }

  /** Writes more and longer fields than a message holds, then fails. */
  private static final class Unruly implements TextMapPropagator {
    @Override
    public List<String> fields() {
      return List.of();
    }

    @Override
    public <C> void inject(Context context, C carrier, TextMapSetter<C> setter) {
      for (int i = 0; i < 300; i++) {
        setter.set(carrier, "baggage-" + i, "x".repeat(i == 1 ? 9_000 : 1));
      }
      throw new IllegalStateException("cannot write");
    }

    @Override
    public <C> Context extract(Context context, C carrier, TextMapGetter<C> getter) {
      throw new IllegalStateException("cannot read");
    }
  }

  @Test
  void a_request_leaves_out_the_fields_that_do_not_fit() throws Exception {
    OpenTelemetry unruly = OpenTelemetry.propagating(ContextPropagators.create(new Unruly()));
    try (Environment a = node(A);
        Environment b = node(B)) {
      a.transport().setPeer(B, b.transport().address());
      TracedEndpoint.open(b.transport(), "sizes", b.eventLoop("sizes"), new Sizes(), unruly);
      Endpoint sizes =
          TracedEndpoint.open(a.transport(), "sizes", a.eventLoop("sizes"), Handler.NONE, unruly);
      for (int bytes : new int[] {3, sizes.maxPayloadBytes()}) {
        assertThat(await(sizes.request(B, new byte[bytes], Duration.ofMinutes(1))))
            .asString()
            .isEqualTo(Integer.toString(bytes));
      }
    }
  }

  @Test
  void a_request_from_an_untraced_endpoint_is_refused_with_the_remedy() throws Exception {
    try (Environment a = node(A);
        Environment b = node(B)) {
      a.transport().setPeer(B, b.transport().address());
      TracedEndpoint.open(b.transport(), "sizes", b.eventLoop("sizes"), new Sizes(), traces.api());
      Endpoint plain = a.transport().open("sizes", a.eventLoop("sizes"), Handler.NONE);
      assertThatThrownBy(() -> await(plain.request(B, new byte[3], Duration.ofMinutes(1))))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("TracedEndpoint on all nodes");
    }
  }

  /** Answers with the size of the payload. */
  private static final class Sizes implements Handler {
    @Override
    public void onRequest(Request request) {
      request.respond(Integer.toString(request.payload().length).getBytes());
    }
  }
}
