package io.quorate.core.pubsub.broker;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SubscriberNoteCodecTest {
  /** As released nodes write and read them. */
  private static final Map<SubscriberNote, String> RELEASED =
      Map.of(
          new SubscriberNote.Begins(42), "BEGINS 42",
          new SubscriberNote.Renews(true), "RENEWS 0",
          new SubscriberNote.Renews(false), "RENEWS_NO_MORE 0",
          new SubscriberNote.Extends(42), "EXTENDS 42",
          new SubscriberNote.BacksOff(42), "BACKS_OFF 42",
          new SubscriberNote.Threw(42, 0), "THREW 42",
          new SubscriberNote.Asks(42), "ASKS 42",
          new SubscriberNote.Shares(), "SHARES 0",
          new SubscriberNote.Lost(), "LOST 0");

  @Test
  void every_note_keeps_its_released_format() {
    assertThat(RELEASED.keySet().stream().<Class<?>>map(SubscriberNote::getClass))
        .containsOnly(SubscriberNote.class.getPermittedSubclasses());
    RELEASED.forEach((note, reason) -> {
      assertThat(SubscriberNoteCodec.encode(7, note))
          .isEqualTo(settlement(0, Verdict.RELEASE, reason));
      assertThat(SubscriberNoteCodec.decode(settlement(0, Verdict.RELEASE, reason))).contains(note);
    });
  }

  @Test
  void unknown_and_malformed_notes_are_ignored() {
    for (String reason :
        List.of("", "LOST", "PAUSES 0", "BEGINS -1", "BEGINS 1 2", "BEGINS " + "9".repeat(19))) {
      assertThat(SubscriberNoteCodec.decode(settlement(0, Verdict.RELEASE, reason))).isEmpty();
    }
  }

  @Test
  void the_reason_of_an_ordinary_settlement_is_never_read_as_a_note() {
    assertThat(SubscriberNoteCodec.decode(settlement(1, Verdict.RELEASE, "LOST 0"))).isEmpty();
    assertThat(SubscriberNoteCodec.decode(settlement(0, Verdict.ACK, "LOST 0"))).isEmpty();
  }

  private static Settlement settlement(long tag, Verdict verdict, String reason) {
    return new Settlement(7, tag, 1, verdict, 0, reason);
  }
}
