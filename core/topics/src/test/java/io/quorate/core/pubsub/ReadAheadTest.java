package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ReadAheadTest {
  private BrokerCore core = new BrokerCore();

  @BeforeEach
  void subscribe() {
    step(new BrokerCommand.Create("t", TopicOptions.of(TopicKind.DURABLE).withPartitions(1)));
    step(new BrokerCommand.OpenSession("s", 60_000));
    step(
        new BrokerCommand.Subscribe(
            "s", 1, TopicPattern.of("t"), Optional.empty(), StartPosition.EARLIEST, 10));
  }

  @Test
  void small_messages_pass_the_credits_up_to_the_allowed_bytes() {
    assertThat(publish(500, 100)).isEqualTo(10);

    assertThat(10 + step(new BrokerCommand.ReadAhead("s", 1, 20_000))).isEqualTo(201);
    assertThat(step(new BrokerCommand.ReadAhead("s", 1, 20_000))).isZero();
    assertThat(settle(201)).isEqualTo(201);
  }

  @Test
  void large_messages_stay_within_the_credits_even_after_a_snapshot() throws IOException {
    step(new BrokerCommand.ReadAhead("s", 1, 20_000));
    assertThat(publish(50, 10_000)).isEqualTo(10);

    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    core.freeze().writeTo(snapshot);
    core = new BrokerCore();
    core.restore(new ByteArrayInputStream(snapshot.toByteArray()));

    assertThat(HexFormat.of().formatHex(snapshot.toByteArray())).contains("0401017301a09c010a01");
    assertThat(publish(1, 10_000)).isZero();
    assertThat(settle(3)).isEqualTo(3);
  }

  private long publish(int count, int bytes) {
    return step(
        new BrokerCommand.Publish(
            "t", Optional.empty(), Collections.nCopies(count, Message.of(new byte[bytes]))));
  }

  private long settle(int count) {
    return step(
        new BrokerCommand.Settle(
            "s",
            List.of(new BrokerCommand.Settlement(1, 1, count, BrokerCommand.Verdict.ACK, 0, ""))));
  }

  /** Returns the number of deliveries. */
  private long step(BrokerCommand command) {
    return CoreBench.singles(core.step(1, command).effects()).stream()
        .filter(BrokerEffect.Deliver.class::isInstance)
        .count();
  }
}
