package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.sim.SimDisk;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The checks notice a hung disk under any component, and tell it from a slow one. */
@Tag("slow")
class HungDiskTest {
  private OperatedStores shop;

  @AfterEach
  void close() {
    shop.close();
  }

  private void hang(String node) {
    shop.node(node).disk().stall(Duration.ofSeconds(70));
  }

  @Test
  void all_checks_name_a_disk_that_hangs_without_raft_writes() {
    shop = new OperatedStores(3, "quorum/q");
    shop.fill("n1", "quorum/q", "a");
    shop.run(5);
    hang("n2");
    shop.fill("n1", "quorum/q", "k");
    shop.run(35);

    assertThat(shop.page("n2", "/ready").body()).contains("the disk hangs");
    assertThat(shop.page("n3", "/can-stop").body()).contains("The disk of n2 hangs");
    assertThat(shop.quorate("doctor").text()).contains("The disk of n2 hangs");
    assertThat(shop.page("n2", "/live").status()).isEqualTo(200);
    shop.run(40);
    assertThat(shop.page("n2", "/ready").status()).isEqualTo(200);
    shop.succeed("can-stop n3");
  }

  @Test
  void nodes_stay_ready_if_all_disks_hang() {
    shop = new OperatedStores(3, "eventual/e");
    shop.fill("n1", "eventual/e", "a");
    shop.run(5);
    List.of("n1", "n2", "n3").forEach(this::hang);
    CompletableFuture<?> put = shop.store("n1", "eventual/e").put().apply("k");
    shop.run(35);

    assertThat(put).isCompletedExceptionally();
    assertThat(shop.page("n1", "/ready").status()).isEqualTo(200);
  }

  @Test
  void the_only_member_stays_ready_if_its_disk_hangs() {
    shop = new OperatedStores(1, "eventual/e");
    shop.fill("n1", "eventual/e", "a");
    shop.run(5);
    assertThat(shop.page("n1", "/ready").status()).isEqualTo(200);
    hang("n1");
    CompletableFuture<?> put = shop.store("n1", "eventual/e").put().apply("k");
    shop.run(35);

    assertThat(put).isCompletedExceptionally();
    assertThat(shop.page("n1", "/ready").status()).isEqualTo(200);
  }

  @Test
  void a_slow_disk_that_is_always_busy_stays_ready() {
    shop = new OperatedStores(3, "quorum/q");
    shop.fill("n1", "quorum/q", "a");
    shop.node("n2").disk().syncBytesPerSecond(2_000);
    for (int second = 0; second < 45; second++) {
      shop.await(shop.store("n1", "quorum/q").put().apply("k"));
      shop.run(1);
      assertThat(shop.page("n2", "/ready").status()).isEqualTo(200);
    }
  }

  @Test
  void can_stop_names_the_next_step_for_a_dead_and_for_a_corrupt_node() {
    shop = new OperatedStores(3, "quorum/q");
    shop.fill("n1", "quorum/q", "k");
    shop.node("n3").kill();
    shop.run(3);
    assertThat(shop.quorate("can-stop n3").text()).contains("No.", "Start n3", "empty directory");

    SimDisk disk = shop.node("n3").disk();
    disk.paths().stream()
        .filter(path -> path.startsWith("q/cells/segment-"))
        .forEach(path -> disk.flipBit(path, 8_000));
    shop.node("n3").restart();
    shop.run(5);
    assertThat(shop.quorate("can-stop n3").text())
        .contains("No.", "has stopped", "empty directory");
    assertThat(shop.quorate("doctor").text()).contains("empty directory");
  }
}
