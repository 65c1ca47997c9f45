package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class MessageTest {
  private static final String EMOJI = "\uD83D\uDE00";
  private static final String HALF = EMOJI.substring(0, 1);

  @Test
  void a_key_or_header_that_was_cut_through_an_emoji_is_refused() {
    Message message = Message.of("visit");

    assertThatThrownBy(() -> message.withKey("Ada" + HALF))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("key has half a surrogate pair at character 3");
    assertThatThrownBy(() -> message.withHeader("user", HALF))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("header user");
    assertThatThrownBy(() -> message.withHeader(HALF, "x"))
        .isInstanceOf(IllegalArgumentException.class);
    assertThat(message.withKey(EMOJI).key()).contains(EMOJI);
  }

  @Test
  void the_reason_of_a_failure_can_be_encoded_wherever_it_was_cut() {
    String reason = "x".repeat(1_023) + EMOJI + HALF;
    BrokerCommand settle =
        new BrokerCommand.Settle("s", List.of(new Settlement(1, 1, 1, Verdict.NACK, 0, reason)));

    assertThat(BrokerCommand.CODEC.decode(BrokerCommand.CODEC.encode(settle))).isEqualTo(settle);
  }

  @Test
  void a_header_holds_the_baggage_that_w3c_requires_every_platform_to_propagate() {
    Message message =
        Message.of("order")
            .withHeader("baggage", "x".repeat(8_192))
            .withHeader("y", "語".repeat(4_096));
    BrokerCommand publish = new BrokerCommand.Publish("t", Optional.empty(), List.of(message));

    assertThat(BrokerCommand.CODEC.decode(BrokerCommand.CODEC.encode(publish))).isEqualTo(publish);
    assertThatThrownBy(() -> message.withHeader("z", "x".repeat(12_289)))
        .hasMessage("header \"z\" must have at most 12288 bytes, had 12289");
  }

  @Test
  void what_another_system_delivers_has_no_limits_until_it_is_published() {
    Message large =
        Message.received("k".repeat(5_000), Map.of("h", "v".repeat(50_000)), new byte[1]);

    assertThat(large.key().orElseThrow()).hasSize(5_000);
    assertThat(large.headers().get("h")).hasSize(50_000);
    assertThatThrownBy(large::requirePublishable)
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("key");
    assertThatThrownBy(() -> large.withKey("k").requirePublishable())
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("header \"h\"");
    assertThat(Message.received("", Map.of(), new byte[0]).requirePublishable().key()).isEmpty();
  }
}
