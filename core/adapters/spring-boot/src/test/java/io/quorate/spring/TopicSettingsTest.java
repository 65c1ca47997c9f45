package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Releases of an application with different settings for one topic, on a real node. */
@Tag("slow")
@Timeout(180)
class TopicSettingsTest {
  @TempDir private Path directory;

  /** Runs the application, lets an operator change the topic, and returns its options. */
  private TopicOptions run(String setting, UnaryOperator<TopicOptions> operator) {
    AtomicReference<TopicOptions> found = new AtomicReference<>();
    GuardedTest.application()
        .withPropertyValues(
            "quorate.directory=" + directory,
            "quorate.topics.orders.max-messages=500",
            "quorate.topics.orders." + setting)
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
}
