package io.quorate.replication.local.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lsm.RunFile;
import io.quorate.replication.Tag;
import io.quorate.replication.local.LocalOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/** Tests a store whose index is on disk. */
class StoreOnDiskTest extends LocalStoreConformance {
  private static final LocalOptions SMALL =
      LocalOptions.in("data")
          .withSegmentBytes(16 << 10)
          .withCacheBytes(2_000)
          .withSnapshotEveryBytes(20_000)
          .withOnDisk(true);

  private LocalOptions options = SMALL;

  @Override
  CompletableFuture<LocalStore> open(Environment environment, EventLoop loop) {
    return LocalStore.open(environment, loop, options);
  }

  private static long count(Machine machine, String name) {
    return machine.node.disk().paths().stream().filter(path -> path.contains(name)).count();
  }

  @Test
  void the_setting_can_be_changed_at_any_restart_even_after_a_crash_while_it_takes_effect() {
    for (int seed = 0; seed < 40; seed++) {
      options = SMALL.withOnDisk(false);
      try (Machine machine = new Machine(seed)) {
        machine.store();
        for (int round = 1; round <= 4; round++) {
          for (int i = 0; i < 150; i++) {
            machine.putDurably(key(i), cell(round * 1_000 + i, 100));
          }
          machine.forget(key(7));
          machine.putDurably(key(1_000), cell(round, 10));
          options = options.withOnDisk(round % 2 == 1);
          machine.node.crash();
          machine.node.disk().crashBefore(1 + seed);
          machine.node.restart();
          machine.simulation.run(Duration.ofSeconds(1));
          machine.node.crash();
          machine.node.disk().disarmCrash();
          machine.node.restart();
          LocalStore store = machine.store();

          int now = round;
          machine.onLoop(() -> assertThat(store.size()).isEqualTo(150));
          for (int i = 0; i < 150; i += 7) {
            assertThat(machine.read(key(i)))
                .as("seed %s, round %s, key %s", seed, round, i)
                .isEqualTo(i == 7 ? Optional.empty() : Optional.of(cell(now * 1_000 + i, 100)));
          }
        }
        machine.simulation.run(Duration.ofSeconds(1));
        assertThat(count(machine, "run-")).as("unused files").isZero();
      }
    }
  }

  @Test
  void a_listing_hides_no_later_change_before_or_after_a_flush() {
    try (Machine machine = new Machine(1)) {
      LocalStore store = machine.store();
      for (int i = 0; i < 100; i++) {
        machine.putDurably(key(i), cell(1, 100));
      }
      machine.onLoop(() -> store.snapshot().thenCompose(saved -> store.list(0, 1 << 16)));
      machine.simulation.run(Duration.ofSeconds(1));
      machine.forget(key(0));
      for (int i = 1; i < 50; i++) {
        machine.putDurably(key(i), cell(2, 100));
      }

      for (int flushes = 0; flushes < 2; flushes++) {
        assertThat(machine.read(key(0))).isEmpty();
        for (int i = 1; i < 100; i++) {
          assertThat(machine.read(key(i))).contains(cell(i < 50 ? 2 : 1, 100));
        }
        machine.onLoop(store::snapshot);
        machine.simulation.run(Duration.ofSeconds(1));
      }
    }
  }

  @Test
  void damage_of_the_index_costs_time_and_nothing_else() {
    for (String file : List.of("data/places", "data/run-")) {
      try (Machine machine = new Machine(1)) {
        machine.store();
        for (int i = 0; i < 500; i++) {
          machine.putDurably(key(i), cell(i + 1, 100));
        }
        CompletableFuture<Void> closed = new CompletableFuture<>();
        machine.onLoop(() -> machine.store().shutdown().thenRun(() -> closed.complete(null)));
        machine.simulation.await(closed, Duration.ofSeconds(10));
        machine.node.kill();
        for (String path : machine.node.disk().paths()) {
          if (path.startsWith(file)) {
            machine.node.disk().truncateTail(path, 3);
          }
        }
        machine.node.restart();
        machine.store();

        for (int i = 0; i < 500; i++) {
          assertThat(machine.read(key(i))).contains(cell(i + 1, 100));
        }
      }
    }
  }

  @Test
  void a_damaged_block_of_the_index_does_not_prevent_a_start_after_a_crash() {
    try (Machine machine = new Machine(1)) {
      machine.store();
      for (int i = 0; i < 520; i++) {
        machine.putDurably(key(i % 500), cell(i + 1, 100));
      }
      machine.node.kill();
      machine.node.disk().paths().stream()
          .filter(path -> path.contains("run-"))
          .forEach(path -> damageBlocks(machine, path));

      machine.node.restart();
      machine.store();

      for (int i = 20; i < 520; i++) {
        assertThat(machine.read(key(i % 500))).contains(cell(i + 1, 100));
      }
    }
  }

  private static void damageBlocks(Machine machine, String path) {
    int blockBytes = machine.node.disk().visible(path).length * 3 / 4;
    for (long at = 10; at < blockBytes; at += 1_000) {
      machine.node.disk().flipBit(path, at * Byte.SIZE);
    }
  }

  @Test
  void a_store_starts_although_its_disk_has_no_room_for_the_index() {
    options = SMALL.withOnDisk(false);
    try (Machine machine = new Machine(1)) {
      machine.store();
      for (int i = 0; i < 500; i++) {
        machine.putDurably(key(i), cell(i + 1, 100));
      }
      machine.node.kill();
      machine.node.disk().freeBytes(0);
      options = SMALL;

      machine.node.restart();
      machine.store();

      for (int i = 0; i < 500; i++) {
        assertThat(machine.read(key(i))).contains(cell(i + 1, 100));
      }
    }
  }

  @Test
  void a_key_that_is_forgotten_while_it_is_read_stays_forgotten() {
    try (Machine machine = new Machine(1)) {
      LocalStore store = machine.store();
      for (int i = 0; i < 20; i++) {
        machine.putDurably(key(i), cell(i + 1, 100));
      }

      machine.onLoop(() -> {
        store.read(key(0));
        store.forget(key(0));
      });
      machine.simulation.run(SECOND);

      assertThat(machine.find(key(0))).isEmpty();
    }
  }

  @Test
  void a_missing_segment_is_reported_when_the_keys_are_listed() {
    try (Machine machine = new Machine(1)) {
      machine.store();
      for (int i = 0; i < 500; i++) {
        machine.putDurably(key(i), cell(i + 1, 100));
      }
      machine.node.environment().storage().delete("data/segment-0000000001");
      machine.node.kill();
      machine.node.restart();
      LocalStore store = machine.store();
      List<String> failures = new ArrayList<>();

      machine.onLoop(() -> {
        store.onFailure(failure -> failures.add(failure.getMessage()));
        store.list(0, 1 << 16);
      });
      machine.simulation.run(SECOND);

      assertThat(failures).singleElement().asString().contains("segment-0000000001", "missing");
    }
  }

  @Test
  void keys_are_listed_by_their_hashes() {
    try (Machine machine = new Machine(2)) {
      LocalStore store = machine.store();
      for (int i = 0; i < 1_000; i++) {
        machine.put(key(i), cell(i + 1, 10));
      }
      machine.forget(key(5));
      List<Stored> listed = new ArrayList<>();
      for (int from = 0; from < 1 << 16; from += 1 << 12) {
        int begin = from;
        CompletableFuture<List<Stored>> part = new CompletableFuture<>();
        machine.onLoop(() -> store.list(begin, begin + (1 << 12)).thenAccept(part::complete));
        listed.addAll(machine.simulation.await(part, SECOND));
      }

      assertThat(listed).hasSize(999);
      assertThat(listed.stream().map(its -> its.key().hash() >>> 48).toList()).isSorted();
    }
  }

  @Test
  void tasks_for_one_key_run_in_order_and_find_it_without_the_disk() {
    try (Machine machine = new Machine(3)) {
      machine.store();
      for (int i = 0; i < 1_000; i++) {
        machine.putDurably(key(i), cell(i + 1, 100));
      }
      LocalStore store = machine.store();
      List<Long> found = new ArrayList<>();
      machine.onLoop(() -> {
        assertThat(found).isEmpty();
        for (int i = 0; i < 3; i++) {
          int version = 2_000 + i;
          store.whenFound(
              key(3),
              () -> {
                found.add(store.find(key(3)).orElseThrow().tag().time());
                store.put(key(3), cell(version, 10));
              });
        }
      });
      machine.simulation.run(SECOND);

      assertThat(found).containsExactly(4L, 2_000L, 2_001L);
      assertThat(machine.read(key(3))).contains(cell(2_002, 10));
    }
  }

  @Test
  void no_read_returns_an_older_value_than_was_there_when_it_began() {
    options = SMALL.withSnapshotEveryBytes(200).withCacheBytes(700);
    int compared = 0;
    for (int seed = 0; seed < 40; seed++) {
      try (Machine machine = new Machine(seed)) {
        LocalStore store = machine.store();
        RandomGenerator random = machine.simulation.random("workload");
        long[] newest = new long[200];
        List<long[]> versions = new ArrayList<>();
        for (int i = 1; i <= 3_000; i++) {
          int number = random.nextInt(newest.length);
          Key key = key(number);
          long version = i;
          boolean writes = random.nextInt(3) == 0;
          machine
              .node
              .environment()
              .eventLoop("store")
              .execute(() -> {
                if (writes) {
                  store.whenFound(key, () -> store.put(key, cell(version, 20)));
                  newest[number] = version;
                } else {
                  long before = newest[number];
                  store
                      .read(key)
                      .thenAccept(cell ->
                          versions.add(
                              new long[] {before, cell.map(its -> its.tag().time()).orElse(0L)}));
                }
              });
          machine.simulation.run(Duration.ofNanos(1 + random.nextInt(30_000)));
        }
        machine.simulation.run(SECOND);

        compared += versions.size();
        assertThat(versions).as("seed %s", seed).allMatch(its -> its[1] >= its[0]);
      }
    }
    assertThat(compared).isGreaterThan(10_000);
  }

  @Test
  void the_bytes_of_version_1_never_change() {
    RunFile run = new RunFile("run-0123456789abcdef", 300, 7);
    SavedIndex saved =
        new SavedIndex(
            new LogIndexPersistence.Position(1, 2, 3),
            new LogIndexStatistics(4, 5, 6),
            List.of(run));
    byte[] bytes = saved.toBytes();

    assertThat(HexFormat.of().formatHex(Arrays.copyOf(bytes, bytes.length - 4)))
        .isEqualTo(
            "51504c43"
                + "01"
                + "00000001"
                + "00000002"
                + "0000000000000003"
                + "0405"
                + "0000000000000006"
                + "01"
                + "14"
                + "72756e2d30313233343536373839616263646566"
                + "ac02"
                + "00000007");
    ByteWriter place = new ByteWriter();
    LogRecordLocation.CODEC.write(
        place, new LogRecordLocation(true, new Tag(1, NODE, 2), 0, 3, 300, 5, 6));
    assertThat(HexFormat.of().formatHex(place.toByteArray()))
        .isEqualTo(
            "01"
                + "0000000000000001"
                + "0000000000000002"
                + "026e31"
                + "00"
                + "03"
                + "ac02"
                + "05"
                + "06");
  }
}
