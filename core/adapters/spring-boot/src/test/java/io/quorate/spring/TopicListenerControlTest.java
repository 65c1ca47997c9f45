package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TypedTopic;
import io.quorate.spring.TopicListenerTest.Events;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** The attributes, threads, pauses and observations of listeners, on a real node. */
@Tag("slow")
@Timeout(180)
class TopicListenerControlTest {
  @TempDir private Path directory;
  private final Events events = new Events();

  private ApplicationContextRunner application(String... settings) {
    return GuardedTest.application()
        .withBean(Events.class, () -> events)
        .withBean(Mails.class)
        .withPropertyValues("quorate.directory=" + directory, "quorate.topics.orders.partitions=1")
        .withPropertyValues(settings);
  }

  record Mails(Events events) {
    @TopicListener(
        topic = "orders",
        group = "mail",
        start = "latest",
        rejectOn = IOException.class,
        autoStartup = "${mail:true}")
    void send(String order) throws IOException {
      if (order.equals("bad")) {
        throw new IOException("no address");
      }
      events.seen.add(order + (Thread.currentThread().isVirtual() ? " virtual" : ""));
    }
  }

  @Test
  void a_listener_begins_at_its_start_and_misses_nothing_in_a_pause() {
    application("mail=false")
        .run(context -> {
          TypedTopic<String> orders =
              TopicListenerTest.started(context).get("orders", String.class);
          TopicListeners listeners = context.getBean(TopicListeners.class);
          orders.publish("old").join();

          listeners.resume("orders", "mail").join();
          listeners.resume("orders", "mail").join();
          orders.publish("tea").join();
          assertThat(events.next(1)).containsExactly("tea");

          listeners.pause("orders", "mail").join();
          orders.publish("mug").join();
          var status = context.getBean(MessageBus.class).topics("orders").join().getFirst();
          assertThat(status.groups().get("mail").members()).isZero();
          assertThat(context.getBean(TopicLifecycle.class).hasFailed()).isFalse();

          listeners.resume("orders", "mail").join();
          assertThat(events.next(1)).containsExactly("mug");
          assertThatThrownBy(() -> listeners.pause("orders", "post"))
              .hasMessageContaining("no @TopicListener");
        });
  }

  @Test
  void on_a_virtual_thread_too_a_named_exception_rejects_at_once() {
    application("spring.threads.virtual.enabled=true")
        .run(context -> {
          TypedTopic<String> orders =
              TopicListenerTest.started(context).get("orders", String.class);

          orders.publish("ada", "bad").join();
          orders.publish("ada", "tea").join();

          assertThat(events.next(1)).containsExactly("tea virtual");
          context
              .getBean(MessageBus.class)
              .subscribe(
                  "quorate-failed.orders",
                  SubscribeOptions.group("audit"),
                  letter -> events.seen.add("dead " + letter.message().text()))
              .join();
          assertThat(events.next(1)).containsExactly("dead bad");
        });
  }

  /** Carries one header, as the handlers of Micrometer Tracing do. */
  private record Tracer(Events events) implements ObservationHandler<Observation.Context> {
    @Override
    public boolean supportsContext(Observation.Context context) {
      return true;
    }

    @Override
    public void onStart(Observation.Context context) {
      if (context instanceof SenderContext<?> sender) {
        inject(sender);
      } else if (context instanceof ReceiverContext<?> receiver) {
        events.seen.add("trace " + extract(receiver));
      }
    }

    private static <C> void inject(SenderContext<C> context) {
      context.getSetter().set(context.getCarrier(), "traceparent", "7");
    }

    private static <C> String extract(ReceiverContext<C> context) {
      return context.getGetter().get(context.getCarrier(), "traceparent");
    }
  }

  @Test
  void a_trace_continues_in_the_listener_whose_calls_are_timed_by_result() {
    MeterRegistry meters = new SimpleMeterRegistry();
    ObservationRegistry registry = ObservationRegistry.create();
    registry
        .observationConfig()
        .observationHandler(new Tracer(events))
        .observationHandler(DefaultMeterObservationHandler.builder(meters).build());
    application()
        .withBean(ObservationRegistry.class, () -> registry)
        .run(context -> {
          TypedTopic<String> orders =
              TopicListenerTest.started(context).get("orders", String.class);

          orders.publish("ada", "bad").join();
          orders.publish("ada", "tea").join();

          assertThat(events.next(3)).containsExactly("trace 7", "trace 7", "tea");
          assertThat(
                  meters
                      .get("quorate.topic.listener")
                      .tags("listener", "Mails.send", "group", "mail", "error", "IOException")
                      .timer()
                      .count())
              .isOne();
        });
  }
}
