package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.event.EventRecordingLogger;
import org.slf4j.event.Level;
import org.slf4j.event.SubstituteLoggingEvent;
import org.slf4j.helpers.SubstituteLogger;

/** Failures reach the log, and do not fill it. */
class FailureLogsTest {
  private final Queue<SubstituteLoggingEvent> events = new ArrayDeque<>();
  private final Logger logger =
      new EventRecordingLogger(new SubstituteLogger("test", events, false), events);

  private List<SubstituteLoggingEvent> warnings() {
    return events.stream().filter(event -> event.getLevel() == Level.WARN).toList();
  }

  @Test
  void each_class_of_exception_has_one_stack_trace_a_minute() {
    SubscriberFailureLog log =
        new SubscriberFailureLog(SubscribeOptions.group("mail").withName("Mails.send"), logger);
    Exception outage = new IOException("no database");
    Exception bug = new IllegalStateException("no address");

    for (int second = 0; second < 90; second++) {
      log.threw(null, second == 30 ? bug : outage, Duration.ofSeconds(second).toNanos());
    }

    assertThat(warnings())
        .allMatch(event -> event.getArguments().containsAll(List.of("mail", "Mails.send")))
        .extracting(SubstituteLoggingEvent::getThrowable)
        .containsExactly(outage, bug, outage);
  }

  @Test
  void a_hundred_dead_letters_a_minute_are_warnings() {
    DeadLetterLog log = new DeadLetterLog(logger);

    for (int millis = 0; millis <= 60_000; millis += 100) {
      log.stored("letters", new DeadLetterReason("orders", 0, millis, "mail", 1, "bad"), millis);
    }

    assertThat(warnings()).filteredOn(event -> event.getArguments() != null).hasSize(101);
  }
}
