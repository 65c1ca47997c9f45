package io.quorate.consensus.raft.node.outcome;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.apply.FailureHistory.Checksum;
import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.core.NodeId;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class OutcomeTallyTest {
  private static final NodeId SELF = NodeId.of("a");
  private static final NodeId OTHER = NodeId.of("b");

  private static OutcomeTally besideAnEarlierRelease() {
    OutcomeTally tally = new OutcomeTally(3);
    tally.vote(SELF, 0);
    tally.abstain();
    return tally;
  }

  @Test
  void a_voter_that_abstains_lets_answers_pass_but_decides_nothing() {
    assertThat(besideAnEarlierRelease().isUnopposed()).isTrue();
    assertThat(besideAnEarlierRelease().isDecided()).isFalse();
  }

  @Test
  void of_two_equal_sides_the_one_that_threw_less_wins() {
    for (long difference : new long[] {-1, 1}) {
      OutcomeTally tally = besideAnEarlierRelease();
      tally.vote(OTHER, difference);
      assertThat(tally.isUnopposed()).isFalse();
      assertThat(tally.isDecided()).isTrue();
      assertThat(tally.winners()).containsExactly(difference < 0 ? OTHER : SELF);
    }
  }

  @Test
  void the_messages_have_fixed_bytes() {
    HexFormat hex = HexFormat.of();
    Checksum checksum = new Checksum(9, 2, 3, 4);
    assertThat(hex.formatHex(OutcomeRequestClient.compare(7, checksum)))
        .isEqualTo("010b" + "0000000000000007" + "090203" + "0000000000000004");
    assertThat(hex.formatHex(new OutcomeRequestClient.Answer(checksum, 5, true).encode()))
        .isEqualTo("090203" + "0000000000000004" + "0000000000000005" + "01");
    assertThat(hex.formatHex(OutcomeRequestClient.snapshot(7, 9)))
        .isEqualTo("010c000000000000000709");
    assertThat(hex.formatHex(OutcomeRequestClient.encode(new SnapshotId(9, 2, 3, 4))))
        .isEqualTo("09020300000004");
  }
}
