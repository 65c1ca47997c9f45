package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class MessageCodecTest {
  @Test
  void a_batch_fills_its_array_exactly_so_that_payloads_are_copied_once() {
    Message plain = Message.of(new byte[16_384]);
    Message labelled =
        plain.withKey("k".repeat(200)).withHeader("trace", "1").withProducer("shop", 300);
    ByteWriter out = new ByteWriter();

    BrokerCommand.CODEC.write(
        out, new BrokerCommand.Publish("orders", Optional.empty(), List.of(plain, labelled)));

    assertThat(out.array().length).isEqualTo(out.size());
  }
}
