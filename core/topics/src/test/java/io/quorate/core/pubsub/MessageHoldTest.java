package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

class MessageHoldTest {
  private final BrokerCore core = new BrokerCore();

  /** Holds a topic with one group, and then lets 100 messages of 1 kB expire. */
  private BrokerCore.Hold holdAndExpire(long maxBytes) {
    Retention brief = Retention.defaults().withMaxAge(Duration.ofSeconds(1));
    core.step(
        0,
        new BrokerCommand.Create(
            "orders", TopicOptions.of(TopicKind.DURABLE).withPartitions(1).withRetention(brief)));
    core.step(0, new BrokerCommand.Seek("orders", "tills", List.of(0L)));
    BrokerCore.Hold hold = core.hold(maxBytes);
    core.step(
        0,
        new BrokerCommand.Publish(
            "orders", Optional.empty(), Collections.nCopies(100, Message.of("x".repeat(1_000)))));
    core.step(5_000, new BrokerCommand.Tick());
    assertThat(core.read("orders", OptionalInt.of(0), 0, 1 << 20)).isEmpty();
    return hold;
  }

  @Test
  void a_hold_keeps_expired_messages_until_they_are_read() {
    BrokerCore.Hold hold = holdAndExpire(1 << 20);

    assertThat(hold.read("orders", 0, 0, 1 << 20)).hasSize(100);
    assertThat(hold.read("orders", 0, 90, 1 << 20)).hasSize(10);
  }

  @Test
  void a_hold_keeps_the_next_messages_of_a_consumer_whose_present_message_has_expired() {
    holdAndExpire(1 << 20).close();
    BrokerCommand order =
        new BrokerCommand.Publish("orders", Optional.empty(), List.of(Message.of("order")));
    core.step(5_000, new BrokerCommand.OpenSession("till", 60_000));
    core.step(
        5_000,
        new BrokerCommand.Subscribe(
            "till", 1, TopicPattern.of("orders"), Optional.of("tills"), StartPosition.EARLIEST, 1));
    core.step(5_000, order);
    core.step(8_000, new BrokerCommand.Tick());
    core.step(8_000, order);

    BrokerCore.Hold hold = core.hold(1 << 20);
    core.step(11_000, new BrokerCommand.Tick());

    assertThat(hold.read("orders", 0, 0, 1 << 20))
        .map(BrokerCore.Item::sequence)
        .containsExactly(101L);
  }

  @Test
  void a_hold_fails_instead_of_exceeding_its_memory() {
    BrokerCore.Hold hold = holdAndExpire(50_000);

    assertThatThrownBy(() -> hold.read("orders", 0, 0, 1 << 20))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("retention of topic orders");
  }
}
