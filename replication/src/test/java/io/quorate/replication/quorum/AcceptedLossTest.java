package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.disk.DiskCopy;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** After an accepted loss, an old copy keeps its keys, and deleted keys stay deleted. */
@Tag("slow")
class AcceptedLossTest {
  private static final List<Integer> LOST = List.of(0, 1);
  private static final int SURVIVOR = 2;

  private final QuorumCluster cluster = new QuorumCluster(1, 3).ready();

  @BeforeEach
  void fill() {
    cluster.put(0, "kept", "v", Consistency.ALL);
    cluster.put(0, "deleted", "v", Consistency.ALL);
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private void deleteAndPurge() {
    cluster.delete(0, "deleted", Consistency.ALL);
    cluster.run(300_000);
  }

  private DiskCopy copyOfSurvivor() {
    cluster.nodes.get(SURVIVOR).kill();
    DiskCopy copy = new DiskCopy(cluster.nodes.get(SURVIVOR).disk());
    cluster.nodes.get(SURVIVOR).restart();
    cluster.ready();
    return copy;
  }

  private void wipe(int node) {
    cluster.nodes.get(node).wipe();
    cluster.nodes.get(node).restart();
  }

  private void acceptLoss(int node) {
    cluster.simulation.await(cluster.store(node).acceptLoss(), QuorumCluster.PATIENCE);
  }

  private void assertKeptAndDeleted() {
    cluster.run(90_000);
    for (int node = 0; node < 3; node++) {
      assertThat(cluster.get(node, "kept", Consistency.ONE).value()).contains("v");
      assertThat(cluster.get(node, "deleted", Consistency.ONE).value()).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_copied_survivor_keeps_the_keys_that_new_disks_have_not_received(boolean restarts) {
    cluster.put(0, "large", "v".repeat(500_000), Consistency.ALL);
    deleteAndPurge();
    DiskCopy copy = copyOfSurvivor();
    LOST.forEach(node -> cluster.nodes.get(node).wipe());
    cluster.restartFrom(SURVIVOR, copy);
    LOST.forEach(node -> cluster.nodes.get(node).restart());
    // The new disks learn the survivor's floor, but its slow link lets only a few keys through.
    cluster.simulation.network().bandwidth(cluster.ids.get(SURVIVOR), 100_000);
    cluster.run(3_000);
    cluster.nodes.get(SURVIVOR).kill();
    LOST.forEach(this::acceptLoss);
    cluster.run(5_000);
    assertThat(cluster.get(0, "large", Consistency.QUORUM).value()).isEmpty();
    if (restarts) {
      LOST.forEach(node -> cluster.nodes.get(node).crash());
      LOST.forEach(node -> cluster.nodes.get(node).restart());
      cluster.run(5_000);
    }
    cluster.simulation.network().bandwidth(cluster.ids.get(SURVIVOR), 1_000_000_000);
    cluster.nodes.get(SURVIVOR).restart();

    assertKeptAndDeleted();
    assertThat(cluster.get(0, "large", Consistency.QUORUM).value()).isPresent();
  }

  @Test
  void an_image_from_before_the_loss_brings_back_no_deleted_key() {
    DiskCopy image = copyOfSurvivor();
    deleteAndPurge();
    LOST.forEach(this::wipe);
    cluster.run(3_000);
    LOST.forEach(this::acceptLoss);
    cluster.run(10_000);
    cluster.restartFrom(SURVIVOR, image);

    assertKeptAndDeleted();
  }

  @Test
  void one_complete_source_suffices_to_keep_deleted_keys_away() {
    DiskCopy image = copyOfSurvivor();
    deleteAndPurge();
    cluster.nodes.get(SURVIVOR).kill();
    wipe(0);
    cluster.run(3_000);
    acceptLoss(0);
    cluster.run(10_000);
    cluster.nodes.get(1).kill();
    cluster.nodes.get(SURVIVOR).restart();
    cluster.restartFrom(SURVIVOR, image);
    cluster.run(10_000);
    cluster.nodes.get(1).restart();

    assertKeptAndDeleted();
  }
}
