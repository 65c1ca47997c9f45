package io.quorate.consensus.raft.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.core.Proposal;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RefusedCommandGateTest {
  private static final long TIMEOUT_NANOS = 1_000;

  private final RefusedCommandGate gate =
      new RefusedCommandGate(TIMEOUT_NANOS, command -> command.payload().length > 0);

  private static Proposal write(long sequence, long lowestPending) {
    return Proposal.command(1, sequence, lowestPending, new byte[0]);
  }

  @BeforeEach
  void refuse() {
    gate.refused(write(5, 3), "busy", 0);
    gate.refused(write(6, 3), "busy", 0);
  }

  @Test
  void later_commands_pass_only_after_the_oldest_refused_one() {
    assertThat(gate.refusal(write(4, 3))).isEmpty();
    assertThat(gate.refusal(write(6, 3))).isEqualTo("busy");
    assertThat(gate.refusal(write(5, 3))).isEmpty();
    assertThat(gate.refusal(write(6, 3))).isEmpty();
  }

  @Test
  void urgent_commands_and_other_sessions_pass_without_opening_the_gate() {
    assertThat(gate.refusal(Proposal.command(1, 8, 3, new byte[1]))).isEmpty();
    assertThat(gate.refusal(Proposal.command(2, 8, 3, new byte[0]))).isEmpty();
    assertThat(gate.refusal(write(7, 3))).isEqualTo("busy");
  }

  @Test
  void a_sender_that_has_abandoned_the_refused_command_continues_with_its_oldest() {
    assertThat(gate.refusal(write(7, 6))).isEqualTo("busy");
    assertThat(gate.refusal(write(6, 6))).isEmpty();
    assertThat(gate.refusal(write(7, 6))).isEmpty();
  }

  @Test
  void the_gate_opens_when_the_refused_command_has_timed_out() {
    assertThat(gate.isOpen(TIMEOUT_NANOS)).isFalse();
    assertThat(gate.isOpen(TIMEOUT_NANOS + 1)).isTrue();
  }
}
