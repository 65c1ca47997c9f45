package io.quorate.replication.parameters;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.storage.Storage;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.RowServerStatus;
import io.quorate.replication.parameters.core.SlotAssignmentPlan;
import io.quorate.replication.parameters.core.SlotLeaderCore;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.rows.RowServer;
import io.quorate.replication.training.Speculation;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import java.util.BitSet;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Rules of the leader and of a server that random schedules rarely reach. */
class SlotRulesTest {
  private static final NodeId FIRST = NodeId.of("first");
  private static final NodeId SECOND = NodeId.of("second");
  private static final long NOW_NANOS = 1_000_000_000;

  private final ParameterJobSettings job =
      new ParameterJobSettings(
          TrainingOptions.of("job", "m", 1, 1)
              .withSpeculation(Speculation.none())
              .withSync(new SyncPolicy.BoundedStaleness(1)),
          List.of(ParameterTable.of("t", 1)),
          2);
  private final SlotLeaderCore leader = new SlotLeaderCore(1, 0, job, 2, 1, 10, NOW_NANOS);
  private final RowServer server =
      new RowServer(
          job, Storage.inMemory(), "rows", 1 << 20, Runnable::run, Runnable::run, () -> {});

  @BeforeEach
  void start() {
    leader.begin(SnapshotId.BEGIN, List.of(), 0);
    for (int round = 0; round < 3; round++) {
      server.adopt(leader.hello(FIRST, server.status(), NOW_NANOS), FIRST);
    }
    assertThat(leader.isRunning()).isTrue();
  }

  @Test
  void rows_beyond_the_bound_on_staleness_must_wait() {
    assertThat(fetch(1)).isInstanceOf(ParameterResponse.Values.class);
    assertThat(fetch(2)).isInstanceOf(ParameterResponse.Later.class);
  }

  private ParameterResponse fetch(long step) {
    return server.answer(new ParameterRequest.Fetch(leader.term(), step, 0, new long[] {7}), FIRST);
  }

  @Test
  void a_copy_from_before_its_node_became_an_owner_does_not_count() {
    SlotAssignmentPlan plan = reportCopy(0, 0);
    long epoch = plan.owners().orElseThrow().epoch();

    assertThat(reportCopy(plan.ticket(), epoch - 1).settled()).isFalse();
    assertThat(reportCopy(plan.ticket(), epoch).settled()).isTrue();
  }

  private SlotAssignmentPlan reportCopy(long ticket, long epoch) {
    BitSet slots = server.status().complete();
    return leader.hello(
        SECOND,
        new RowServerStatus(
            true, false, leader.term(), ticket, epoch, slots, new TreeMap<>(), new byte[0]),
        NOW_NANOS);
  }
}
