package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.storage.Storage;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** The model of a store rejects each kind of wrong content. */
class ContentsTest {
  private final Simulation simulation = Simulation.seeded(1);
  private final Life life = new Life(simulation, 1, 3);
  private final Contents contents = new Contents(life, "notes");
  private final Map<String, String> store = new TreeMap<>();
  private final Map<String, String> firstValues = new TreeMap<>();

  private void write(Durability level) {
    for (int i = 0; i < 100; i++) {
      contents.change(
          level,
          simulation.random("keys"),
          (key, value) -> {
            firstValues.putIfAbsent(key, value);
            return CompletableFuture.completedFuture(store.put(key, value));
          },
          key -> CompletableFuture.completedFuture(Optional.ofNullable(store.remove(key))));
      simulation.run(Duration.ofSeconds(3));
    }
  }

  private void assertRejected(Consumer<Map<String, String>> damage) {
    Map<String, String> found = new TreeMap<>(store);
    damage.accept(found);
    assertThatThrownBy(() -> contents.require(found))
        .hasMessageContaining("the store notes is wrong");
  }

  @Test
  void lost_stale_resurrected_and_foreign_values_are_rejected() {
    write(Durability.MAJORITY);
    contents.require(store);
    assertRejected(Map::clear);
    assertRejected(found -> firstValues.forEach(found::replace));
    assertRejected(found -> firstValues.forEach(found::putIfAbsent));
    assertRejected(found -> found.put("k999", "<2:0>"));
  }

  @Test
  void a_forced_recovery_excuses_no_later_write() {
    life.losses.forced(simulation.node(NodeId.of("survivor"), node -> node).disk());
    simulation.run(Duration.ofSeconds(1));
    write(Durability.MAJORITY);
    assertRejected(Map::clear);
  }

  @ParameterizedTest
  @EnumSource
  void a_write_that_a_restore_has_reverted_must_be_gone(Durability level) {
    simulation.run(Duration.ofSeconds(1));
    write(level);
    life.losses.named(0);
    life.losses.reverted(0, simulation.nowNanos());
    contents.require(Map.of());
    assertRejected(found -> {});
  }

  @Test
  void an_allowed_change_of_a_disk_excuses_no_earlier_write() {
    write(Durability.ONE_DISK);
    life.losses.diskReplaced(List.of(), simulation.nowNanos());
    assertRejected(Map::clear);
  }

  @Test
  void a_lost_disk_excuses_no_delete_that_repair_has_spread() {
    write(Durability.ONE_DISK);
    life.losses.repaired(simulation.nowNanos());
    life.losses.diskDestroyed(List.of());
    assertRejected(found -> firstValues.forEach(found::putIfAbsent));
  }

  @Test
  void the_keys_of_a_dropped_store_must_be_gone() {
    write(Durability.TWO_DISKS);
    contents.clear();
    contents.require(Map.of());
    assertRejected(found -> {});
  }

  @Test
  void two_lost_disks_excuse_only_the_quorum_writes_that_no_replica_has() {
    write(Durability.TWO_DISKS);
    life.losses.diskDestroyed(List.of());
    assertRejected(Map::clear);

    SimNode<Storage> survivor = simulation.node(NodeId.of("survivor"), Environment::storage);
    byte[] values = String.join("", store.values()).getBytes(StandardCharsets.UTF_8);
    survivor.service().createDirectories("notes/cells");
    survivor.service().replace("notes/cells/log", values);
    life.losses.diskDestroyed(List.of(survivor.disk()));
    assertRejected(Map::clear);

    life.losses.keysMoved();
    life.losses.diskDestroyed(List.of(survivor.disk()));
    contents.require(Map.of());
  }

  @ParameterizedTest
  @CsvSource({"notes/cells-hints, true", "notes/cells, false", "notes, false"})
  void after_two_lost_disks_a_weak_write_needs_a_replica_and_not_only_a_hint(
      String directory, boolean isExcused) {
    write(Durability.ONE_DISK);
    SimNode<Storage> survivor = simulation.node(NodeId.of("survivor"), Environment::storage);
    byte[] values = String.join("", store.values()).getBytes(StandardCharsets.UTF_8);
    survivor.service().createDirectories(directory);
    survivor.service().replace(directory + "/log", values);
    life.losses.diskDestroyed(List.of(survivor.disk()));
    assertRejected(Map::clear);

    life.losses.diskDestroyed(List.of(survivor.disk()));
    if (isExcused) {
      contents.require(Map.of());
    } else {
      assertRejected(Map::clear);
    }
  }

  @Test
  void a_weak_write_is_excused_once_no_disk_has_it() {
    write(Durability.ONE_DISK);
    assertRejected(Map::clear);
    life.losses.diskDestroyed(List.of());
    contents.require(Map.of());
  }
}
