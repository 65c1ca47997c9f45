package io.quorate.replication.parameters.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.SlotLeaderCore;
import io.quorate.replication.training.TrainingOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class InitialRowsCheckTest {
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(30);

  @Test
  void the_wait_for_nodes_begins_with_the_start_whatever_the_clock_says() {
    TrainingOptions training = TrainingOptions.of("job", "m", 1, 1);
    ParameterJobSettings job =
        new ParameterJobSettings(training, List.of(ParameterTable.of("t", 1)), 2);
    SlotLeaderCore core = new SlotLeaderCore(1, 1, job, 1, 1, 10, 1_000_000_000);
    long up = Duration.ofDays(30).toNanos();
    // No node is available to be asked.
    InitialRowsCheck check = new InitialRowsCheck(job, null, core, true, STEP_TIMEOUT);

    check.look(up);
    assertThat(check.outcome()).isEmpty();
    check.look(up + 21 * STEP_TIMEOUT.toNanos());
    assertThat(check.outcome()).isPresent();
  }
}
