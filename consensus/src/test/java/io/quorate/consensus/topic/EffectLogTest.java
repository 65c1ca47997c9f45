package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.topic.FeedFrames.Position;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.List;
import org.junit.jupiter.api.Test;

class EffectLogTest {
  private static final Message LARGE = Message.of(new byte[1 << 20]);

  private final EffectLog log = new EffectLog(effect -> effect);

  /** Applies the entry {@code index}, which is logged after as many seconds. */
  private void apply(long index, BrokerEffect... effects) {
    log.applied(index, 1_000 * index, new BrokerCommand.Tick(), List.of(effects));
  }

  private static BrokerEffect reply(String session, long number) {
    return new BrokerEffect.Answered(session, number, Message.of("reply"));
  }

  private EffectLog.Result next(long index, long count) {
    var result = log.next("s", new Position(index, count));
    log.flush("s");
    return result.join();
  }

  @Test
  void a_session_continues_in_the_middle_of_an_entry() {
    apply(5, reply("s", 1), reply("other", 9), reply("s", 2));
    apply(6, reply("s", 3));

    EffectLog.Found found = (EffectLog.Found) next(5, 1);

    assertThat(found.items())
        .extracting(EffectLog.Item::effect)
        .containsExactly(reply("s", 2), reply("s", 3));
    assertThat(found.end()).isEqualTo(new Position(6, 1));
  }

  @Test
  void a_replica_that_is_behind_skips_the_effects_that_the_session_has() {
    apply(5);
    assertThat(next(7, 1)).isInstanceOf(EffectLog.Behind.class);
    apply(6, reply("s", 1));
    apply(7, reply("s", 2), reply("s", 3));

    assertThat(((EffectLog.Found) next(7, 1)).items())
        .extracting(EffectLog.Item::effect)
        .containsExactly(reply("s", 3));
  }

  @Test
  void a_place_before_the_snapshot_or_before_a_dropped_effect_is_forgotten() {
    apply(5, reply("s", 1));
    assertThat(next(4, 0)).isInstanceOf(EffectLog.Forgotten.class);
    for (int index = 6; index < 9; index++) {
      apply(index, new BrokerEffect.Answered("other", index, LARGE));
    }

    assertThat(next(5, 0)).isInstanceOf(EffectLog.Forgotten.class);
    assertThat(next(6, 0)).isEqualTo(new EffectLog.Found(List.of(), new Position(8, 0)));
  }

  @Test
  void a_session_that_has_moved_away_collects_few_replies() {
    apply(1);
    assertThat(next(1, 0)).isInstanceOf(EffectLog.Found.class);
    for (int index = 2; index < 22; index++) {
      apply(index, new BrokerEffect.Answered("s", index, LARGE));
    }

    assertThat(next(1, 0)).isInstanceOf(EffectLog.Forgotten.class);
  }
}
