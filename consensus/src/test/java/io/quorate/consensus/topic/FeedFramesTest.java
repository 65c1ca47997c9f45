package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.quorate.consensus.topic.FeedFrames.Position;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class FeedFramesTest {
  private static final FeedFrames.Poll POLL = new FeedFrames.Poll("s", new Position(300, 2));
  private static final BrokerEffect EFFECT = new BrokerEffect.Ended("s", "x");
  private static final byte[] ANSWER =
      FeedFrames.answer(new Position(301, 1), 5, List.of(BrokerEffect.CODEC.encode(EFFECT)));

  @Test
  void the_bytes_are_pinned() {
    HexFormat hex = HexFormat.of();

    assertThat(hex.formatHex(FeedFrames.encode(POLL))).isEqualTo("010173ac0202");
    assertThat(hex.formatHex(FeedFrames.unknown())).isEqualTo("0100");
    assertThat(hex.formatHex(ANSWER))
        .isEqualTo("0101ad02010501" + hex.formatHex(BrokerEffect.CODEC.encode(EFFECT)));
    assertThat(FeedFrames.poll(FeedFrames.encode(POLL))).isEqualTo(POLL);
    assertThat(FeedFrames.effects(FeedFrames.unknown())).isEmpty();
    assertThat(FeedFrames.effects(ANSWER))
        .contains(new FeedFrames.Effects(new Position(301, 1), 5, List.of(EFFECT)));
  }

  @Test
  void damaged_frames_are_read_or_called_malformed() {
    Random random = new Random(1);
    for (int i = 0; i < 5_000; i++) {
      boolean isPoll = i % 2 == 0;
      byte[] whole = isPoll ? FeedFrames.encode(POLL) : ANSWER;
      byte[] bytes = Arrays.copyOf(whole, 1 + random.nextInt(whole.length + 2));
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      Throwable failure =
          isPoll
              ? catchThrowable(() -> FeedFrames.poll(bytes))
              : catchThrowable(() -> FeedFrames.effects(bytes));

      assertThat(failure).matches(its -> its == null || its instanceof MalformedException);
    }
  }
}
