package io.quorate.consensus.raft.core;

import static io.quorate.consensus.raft.core.OneCore.B;
import static io.quorate.consensus.raft.core.OneCore.C;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Role;
import io.quorate.core.NodeId;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Long messages postpone elections, for a limited time. The election timeout is 100 ms. */
class DelayTest {
  @Test
  void a_follower_waits_for_a_delayed_leader_but_not_for_ever() {
    OneCore one = follower();

    assertThat(delay(one, B, 1_500)).isEqualTo(Role.FOLLOWER);
    assertThat(delay(one, B, 500)).isEqualTo(Role.PRE_CANDIDATE);
  }

  @Test
  void a_follower_of_a_delayed_leader_helps_no_candidate() {
    OneCore one = follower();
    delay(one, B, 500);

    one.receive(C, new Message.Vote(2, 9, 1, false));

    assertThat(one.core.term()).isEqualTo(1);
  }

  @Test
  void the_delay_of_another_follower_excuses_no_leader() {
    assertThat(delay(follower(), C, 300)).isEqualTo(Role.PRE_CANDIDATE);
  }

  @Test
  void a_leader_waits_for_delayed_answers_without_a_lease_and_not_for_ever() {
    OneCore one = OneCore.ofThree().leadAndCommit(B).sync().acknowledgeAll(B);
    assertThat(one.core.lease()).isNotNull();

    assertThat(delay(one, B, 1_500)).isEqualTo(Role.LEADER);
    assertThat(one.core.lease()).isNull();
    assertThat(delay(one, B, 500)).isNotEqualTo(Role.LEADER);
  }

  private static OneCore follower() {
    return OneCore.ofThree().receive(B, new Message.Append(1, 0, 0, 0, 1, List.of())).sync();
  }

  private static Role delay(OneCore one, NodeId peer, int millis) {
    for (int passed = 0; passed < millis; passed += 20) {
      one.pass(20).step(new Input.Delayed(peer, one.nowNanos));
    }
    return one.core.role();
  }
}
