package io.quorate.consensus.raft.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.core.Proposal;
import java.util.List;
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
    gate.refused(List.of(write(5, 3), write(6, 3)), 0);
  }

  @Test
  void later_commands_pass_only_after_the_oldest_refused_one() {
    assertThat(gate.admits(write(4, 3))).isTrue();
    assertThat(gate.admits(write(6, 3))).isFalse();
    assertThat(gate.admits(write(5, 3))).isTrue();
    assertThat(gate.admits(write(6, 3))).isTrue();
  }

  @Test
  void urgent_commands_and_other_sessions_pass_without_opening_the_gate() {
    assertThat(gate.admits(Proposal.command(1, 8, 3, new byte[1]))).isTrue();
    assertThat(gate.admits(Proposal.command(2, 8, 3, new byte[0]))).isTrue();
    assertThat(gate.admits(write(7, 3))).isFalse();
  }

  @Test
  void a_sender_that_has_abandoned_the_refused_command_continues_with_its_oldest() {
    assertThat(gate.admits(write(7, 6))).isFalse();
    assertThat(gate.admits(write(6, 6))).isTrue();
    assertThat(gate.admits(write(7, 6))).isTrue();
  }

  @Test
  void the_gate_opens_when_the_refused_command_has_timed_out() {
    assertThat(gate.isOpen(TIMEOUT_NANOS)).isFalse();
    assertThat(gate.isOpen(TIMEOUT_NANOS + 1)).isTrue();
  }
}
