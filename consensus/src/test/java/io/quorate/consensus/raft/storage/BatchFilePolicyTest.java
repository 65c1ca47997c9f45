package io.quorate.consensus.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.lsm.FileExtent;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.HexFormat;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class BatchFilePolicyTest {
  private static final int LARGE = 64 << 10;

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final BatchFilePolicy policy =
      simulation.node(NodeId.of("a"), on -> new BatchFilePolicy(on.clock(), on.faults())).service();

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void a_quick_disk_takes_each_large_unit_until_it_becomes_slow() {
    policy.observe(500_000);
    assertThat(policy.isWorthAFile(LARGE, 0)).isTrue();
    assertThat(policy.isWorthAFile(LARGE - 1, 0)).isFalse();

    policy.observe(20_000_000);
    assertThat(policy.isWorthAFile(LARGE, 0)).isFalse();
  }

  @Test
  void a_slow_disk_takes_large_units_for_a_second_after_they_have_overlapped() {
    policy.observe(10_000_000);
    assertThat(policy.isWorthAFile(100, 1_000_000)).isFalse();
    assertThat(policy.isWorthAFile(LARGE, 900_000)).isFalse();

    assertThat(policy.isWorthAFile(LARGE, 1_000_000)).isTrue();
    assertThat(policy.isWorthAFile(LARGE, 0)).isTrue();

    simulation.run(Duration.ofSeconds(2));
    assertThat(policy.isWorthAFile(LARGE, 0)).isFalse();
  }

  @Test
  void the_reference_to_such_a_unit_keeps_its_bytes() {
    FileExtent extent = new FileExtent("g/r", 300, 5, 0x01020304);
    byte[] golden = HexFormat.of().parseHex("02" + "03672f72" + "ac02" + "05" + "01020304");

    assertThat(UnitReference.encode(extent)).isEqualTo(golden);
    assertThat(UnitReference.decode(golden)).isEqualTo(extent);
  }
}
