package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.core.Environment;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;

/** Releases of an application with different settings for one topic, on a real node. */
@Tag("slow")
@Timeout(180)
class TopicSettingsTest {
  private static final TopicOptions ARCHIVED =
      TopicOptions.of(TopicKind.DURABLE)
          .withOverflow(Overflow.DROP_OLDEST)
          .withRetention(
              Retention.defaults().withMaxAge(Duration.ofDays(1)).withMaxMessages(9_000));

  @TempDir private Path directory;

  private ApplicationContextRunner application(String setting) {
    return GuardedTest.application()
        .withPropertyValues(
            "quorate.directory=" + directory,
            "quorate.topics.orders.max-messages=500",
            "quorate.topics.orders." + setting);
  }

  /** Runs the application, lets an operator change the topic, and returns its options. */
  private TopicOptions run(String setting, UnaryOperator<TopicOptions> operator) {
    AtomicReference<TopicOptions> found = new AtomicReference<>();
    application(setting)
        .run(context -> {
          TopicListenerTest.started(context);
          MessageBus bus = context.getBean(MessageBus.class);
          found.set(bus.topics("orders").join().getFirst().options());
          bus.change("orders", operator.apply(found.get())).join();
        });
    return found.get();
  }

  @Test
  void a_new_value_takes_effect_and_older_unchanged_or_missing_values_undo_nothing() {
    run(
        "max-age=10d",
        options -> options.withRetention(options.retention().withMaxMessages(9_000)));

    TopicOptions changed = run("max-age=30d", options -> options);
    assertThat(changed.retention().maxAge()).isEqualTo(Duration.ofDays(30));
    assertThat(changed.retention().maxMessages()).isEqualTo(9_000);

    assertThat(run("max-age=10d", options -> options)).isEqualTo(changed);
    assertThat(run("kind=durable", options -> options)).isEqualTo(changed);
  }

  /** Takes the steps of {@code quorate restore --replace} with an archive of one topic. */
  private static void restore(ApplicationContext context) {
    MessageBus bus = context.getBean(MessageBus.class);
    bus.topics("**").join().reversed().forEach(topic -> bus.delete(topic.topic()).join());
    bus.create("orders", ARCHIVED).join();
    Environment node = context.getBean(Cluster.class).environment();
    Report arguments =
        Report.of("kind", "coordination")
            .with("name", context.getBean(Coordination.class).node().group())
            .with("topics", List.of("orders"));
    Admin.of(node).ask(node.self(), "mark-topics", arguments, Duration.ofMinutes(1)).join();
  }

  @Test
  void a_running_application_applies_its_settings_after_a_restore_but_lowers_no_limit() {
    application("max-age=30d")
        .withPropertyValues(
            "quorate.topics.orders.overflow=refuse",
            "quorate.topics.orders.dead-letter-topic=letters",
            "quorate.topics.letters.partitions=2")
        .run(context -> {
          TopicListenerTest.started(context);
          MessageBus bus = context.getBean(MessageBus.class);

          restore(context);

          while (bus.topics("orders").join().getFirst().options().equals(ARCHIVED)) {
            Thread.sleep(20);
          }
          assertThat(bus.topics("orders").join().getFirst().options())
              .isEqualTo(
                  ARCHIVED
                      .withOverflow(Overflow.REFUSE)
                      .withRetention(ARCHIVED.retention().withMaxAge(Duration.ofDays(30)))
                      .withRedelivery(ARCHIVED.redelivery().withDeadLetterTopic("letters")));
          assertThat(bus.topics("letters").join().getFirst().partitions()).hasSize(2);
        });
  }

  @Test
  void the_first_start_after_a_restore_applies_the_settings_and_later_ones_undo_nothing() {
    run("max-age=60d", options -> options);
    application("max-age=30d")
        .run(context -> {
          TopicListenerTest.started(context);
          context.getBean(TopicLifecycle.class).stop();
          restore(context);
        });

    assertThat(run("max-age=30d", _ -> ARCHIVED).retention())
        .isEqualTo(ARCHIVED.retention().withMaxAge(Duration.ofDays(30)));
    assertThat(run("max-age=30d", options -> options)).isEqualTo(ARCHIVED);
    assertThat(run("max-age=60d", options -> options)).isEqualTo(ARCHIVED);
  }
}
