package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.lsm.RunFolder;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Clock;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Schedule;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.storage.Storage;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class MessagesForLaterTest {
  private static final TopicOptions TOPIC = TopicOptions.of(TopicKind.DURABLE).withPartitions(1);

  private final CoreBench bench = new CoreBench();

  private void schedule(String text, long atMillis) {
    schedule(Message.of(text).withKey("k"), atMillis);
  }

  private void schedule(Message message, long atMillis) {
    Message later = message.withDeliverAt(Instant.ofEpochMilli(atMillis));
    Outcome outcome = bench.one(new Schedule("t", Optional.empty(), List.of(later)));
    assertThat(outcome).isInstanceOf(Outcome.Stored.class);
  }

  private List<String> heard() {
    return CoreBench.texts(bench.deliveries());
  }

  /** Creates a subscriber whose session needs no renewal. */
  private void begin(TopicOptions options) {
    bench.create("t", options);
    bench.one(new BrokerCommand.OpenSession("s", 86_400_000));
    bench.subscribe("s", 1, "t", "g", 60_000);
  }

  @Test
  void a_message_comes_when_its_time_has_come_and_never_earlier() {
    begin(TOPIC);
    schedule("later", 5_000);
    schedule("soon", 2_000);
    schedule("past", 10);

    assertThat(heard()).containsExactly("past");
    bench.pass(999);
    assertThat(heard()).isEmpty();
    assertThat(bench.core.nextDeadlineMillis()).hasValue(2_000);
    bench.pass(1);
    assertThat(heard()).containsExactly("soon");
    bench.pass(3_000);
    assertThat(heard()).containsExactly("later");
  }

  @Test
  void messages_that_are_due_together_come_in_the_order_in_which_they_were_published() {
    begin(TOPIC);
    List<String> sent = new ArrayList<>();
    for (int i = 0; i < 4_000; i++) {
      sent.add("" + i);
      schedule("" + i, 7_000);
    }

    bench.pass(10_000);
    bench.pass(1);
    bench.pass(1);

    assertThat(heard()).isEqualTo(sent);
  }

  @Test
  void after_a_time_without_a_leader_the_clock_tells_what_is_due() {
    begin(TOPIC);
    bench.one(new Clock(1_700_000_000_000L));
    schedule("morning", 1_700_000_000_000L + Duration.ofHours(8).toMillis());
    bench.pass(1_000);
    assertThat(heard()).isEmpty();

    bench.one(new Clock(1_700_000_000_000L + Duration.ofHours(9).toMillis()));
    bench.pass(0);

    assertThat(heard()).containsExactly("morning");
  }

  @Test
  void a_full_partition_keeps_messages_waiting_in_their_order() {
    begin(TOPIC.withRetention(Retention.defaults().withMaxMessages(2)));
    for (int i = 0; i < 6; i++) {
      schedule("" + i, 2_000 + i);
    }
    List<String> all = new ArrayList<>();

    for (int i = 0; i < 10; i++) {
      bench.pass(2_000);
      for (BrokerEffect.Deliver each : bench.deliveries()) {
        all.add(each.message().text());
        bench.ack(each);
      }
    }

    assertThat(all).containsExactly("0", "1", "2", "3", "4", "5");
  }

  @Test
  void a_message_for_next_month_keeps_no_other_message_on_disk() {
    Storage files = Storage.inMemory();
    RunFolder folder = CoreBench.folder(files);
    bench.core = CoreBench.withFiles(folder, 100_000);
    begin(TOPIC.withRetention(Retention.defaults().withMaxAge(Duration.ofSeconds(1))));
    Random random = new Random(1);
    Map<String, Long> due = new HashMap<>();
    Message padded = Message.of("x".repeat(1_000)).withKey("k");
    for (int i = 0; i < 20_000; i++) {
      boolean far = i % 50 == 0;
      long at = far ? 1_000_000_000L : 2_000 + random.nextInt(50_000);
      due.put("" + i, at);
      schedule(padded.withHeader("n", "" + i), at);
    }
    int come = 0;
    for (int i = 0; i < 600; i++) {
      bench.pass(100);
      for (BrokerEffect.Deliver each : bench.deliveries()) {
        assertThat(due.get(each.message().headers().get("n"))).isLessThanOrEqualTo(bench.nowMillis);
        bench.ack(each);
        come++;
      }
    }
    bench.pass(10_000);

    assertThat(come).isEqualTo(20_000 - 400);
    folder.durable(folder.beginSnapshot(List.of()));
    long bytes =
        files.list("history").stream()
            .mapToLong(name -> files.open("history/" + name).size())
            .sum();
    assertThat(bytes).isLessThan(20_000_000);
  }

  @Test
  void a_time_that_no_calendar_has_is_refused() {
    assertThatThrownBy(() -> Message.of("x").withDeliverAt(Instant.MAX))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("year 10000");
    assertThat(Message.of("x").withDeliverAt(Instant.MIN).deliverAt()).isPresent();
    assertThat(Message.of("x").deliverAt()).isEmpty();
  }

  @Test
  void many_due_messages_for_a_full_partition_delay_no_other_partition() {
    begin(TOPIC.withPartitions(2).withRetention(Retention.defaults().withMaxMessages(10)));
    for (int i = 0; i < 3_000; i++) {
      schedule("stuck", 2_000);
    }
    for (int i = 0; i < 8; i++) {
      schedule(Message.of("other").withKey("key " + i), 3_000);
    }

    bench.pass(3_000);
    bench.pass(100);

    assertThat(heard()).contains("other");
  }

  @Test
  void a_full_partition_delays_no_message_without_a_key() {
    begin(TOPIC.withPartitions(2).withRetention(Retention.defaults().withMaxMessages(10)));
    for (int i = 0; i < 10; i++) {
      schedule("stuck", 2_000);
    }
    for (int i = 0; i < 10; i++) {
      schedule(Message.of("other"), 3_000);
    }

    bench.pass(3_000);

    assertThat(heard()).filteredOn("other"::equals).hasSize(10);
  }

  @Test
  void a_time_between_two_milliseconds_is_rounded_up() {
    Instant time = Instant.ofEpochMilli(5_000);

    assertThat(Message.of("x").withDeliverAt(time).deliverAt()).contains(time);
    assertThat(Message.of("x").withDeliverAt(time.plusNanos(1)).deliverAt())
        .contains(time.plusMillis(1));
  }

  @Test
  void a_due_message_gets_the_next_room_in_a_full_partition() {
    begin(TOPIC.withRetention(Retention.defaults().withMaxMessages(1)));
    bench.publish("t", "k", "first");
    schedule("due", 2_000);
    bench.pass(1_000);

    bench.deliveries().forEach(bench::ack);
    bench.step(new BrokerCommand.Publish("t", Optional.empty(), List.of(Message.of("newer"))));

    assertThat(heard()).containsExactly("due");
  }
}
