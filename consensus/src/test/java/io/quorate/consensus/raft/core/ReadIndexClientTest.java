package io.quorate.consensus.raft.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.core.Message.Append;
import io.quorate.consensus.raft.core.Message.ReadIndex;
import io.quorate.consensus.raft.core.Message.ReadIndexReply;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A follower hears its leader's heartbeats, while the answer to its read is late. */
class ReadIndexClientTest {
  private static final long READ = 5;
  private static final Append HEARTBEAT = new Append(1, 0, 0, 0, 1, List.of());

  private final OneCore follower = OneCore.ofThree().receive(OneCore.B, HEARTBEAT);
  private final List<ReadIndex> repeated = new ArrayList<>();
  private final List<Effect.ReadFailed> failed = new ArrayList<>();
  private ReadIndex first;

  @BeforeEach
  void read() {
    follower.step(new Input.Read(READ, false, follower.nowNanos));
    first = follower.sent(ReadIndex.class).get(0);
  }

  @Test
  void a_late_answer_to_the_first_request_confirms_the_read() {
    pass(2);

    follower.receive(OneCore.B, new ReadIndexReply(1, first.id(), true, 3));

    assertThat(follower.effect(Effect.ReadReady.class)).contains(new Effect.ReadReady(READ, 3));
    assertThat(failed).isEmpty();
  }

  @Test
  void a_late_answer_does_not_confirm_a_later_read() {
    pass(2);
    follower.step(new Input.Read(READ + 1, false, follower.nowNanos));
    follower.receive(OneCore.B, new ReadIndexReply(1, first.id(), true, 3));

    follower.receive(OneCore.B, new ReadIndexReply(1, first.id(), true, 3));

    assertThat(follower.effect(Effect.ReadReady.class)).isEmpty();
  }

  @Test
  void an_unanswered_request_is_repeated_a_few_times_and_then_fails() {
    pass(60);

    assertThat(repeated).containsOnly(first).hasSizeBetween(3, 8);
    assertThat(failed).containsExactly(new Effect.ReadFailed(READ));
  }

  private void pass(int seconds) {
    for (int tick = 0; tick < 20 * seconds; tick++) {
      follower.nowNanos += 50_000_000;
      follower.step(new Input.Tick(follower.nowNanos));
      repeated.addAll(follower.sent(ReadIndex.class));
      follower.effect(Effect.ReadFailed.class).ifPresent(failed::add);
      follower.receive(OneCore.B, HEARTBEAT);
    }
  }
}
