package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A cluster that is created again with empty disks and restored from its backup. */
class RestoredClusterTest {
  private static final NodeId MEMBER = NodeId.of("a");
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final Simulation simulation = Simulation.seeded(3);
  private final SimNode<ConsistentStore<String, String>> server =
      simulation.node(
          MEMBER,
          environment ->
              ConsistentStore.open(
                  Raft.open(environment), "config", List.of(MEMBER), Codec.STRING, Codec.STRING));
  private final ConsistentStore<String, String> guest =
      simulation
          .node(
              NodeId.of("g"),
              environment -> {
                environment.transport().setPeer(MEMBER, SimNode.addressOf(MEMBER));
                return ConsistentStore.remote(
                    environment, "config", List.of(MEMBER), Codec.STRING, Codec.STRING);
              })
          .service();

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void a_watcher_outside_hears_of_a_gap_and_then_of_every_change() {
    fill();
    simulation.run(Duration.ofSeconds(1));
    List<StoreEvent<String, String>> told = new ArrayList<>();
    await(guest.watch(WatchOptions.key("price"), told::add).begun());
    await(server.service().put("price", "last"));
    simulation.run(Duration.ofSeconds(1));
    assertThat(told).hasSize(1);
    told.clear();

    replace();
    long version = await(server.service().put("price", "new"));
    simulation.run(Duration.ofSeconds(10));

    assertThat(told.get(0)).isInstanceOf(StoreEvent.Gap.class);
    assertThat(told).last().isEqualTo(new StoreEvent.Put<>("price", "new", version));
  }

  @Test
  void a_watcher_outside_hears_of_a_gap_although_the_new_cluster_gets_no_writes() {
    simulation.run(Duration.ofSeconds(1));
    List<StoreEvent<String, String>> told = new ArrayList<>();
    await(guest.watch(WatchOptions.key("price"), told::add).begun());
    await(server.service().put("price", "last"));
    simulation.runUntil(() -> !told.isEmpty(), LIMIT);
    told.clear();

    server.stop();
    server.wipe();
    server.restart();
    simulation.run(Duration.ofSeconds(40));
    assertThat(told).singleElement().isInstanceOf(StoreEvent.Gap.class);

    long version = await(server.service().put("price", "new"));
    simulation.run(Duration.ofSeconds(1));
    assertThat(told).hasSize(2).last().isEqualTo(new StoreEvent.Put<>("price", "new", version));
  }

  @Test
  void a_watcher_outside_that_has_had_no_event_yet_notices_the_new_cluster() {
    fill();
    simulation.run(Duration.ofSeconds(1));
    List<StoreEvent<String, String>> told = new ArrayList<>();
    await(guest.watch(WatchOptions.key("price"), told::add).begun());
    simulation.run(Duration.ofSeconds(1));

    server.stop();
    server.wipe();
    server.restart();
    long version = await(server.service().put("price", "new"));
    simulation.run(Duration.ofSeconds(10));

    assertThat(told.get(0)).isInstanceOf(StoreEvent.Gap.class);
    assertThat(told).last().isEqualTo(new StoreEvent.Put<>("price", "new", version));
  }

  @Test
  void a_watcher_outside_hears_of_a_gap_as_soon_as_the_log_has_diverged() {
    List<StoreEvent<String, String>> told = new ArrayList<>();
    await(server.service().put("other", "1"));
    await(guest.watch(WatchOptions.key("price"), told::add).begun());
    simulation.run(Duration.ofSeconds(1));

    await(server.service().node().unsafeForceMembers(Configuration.of(List.of(MEMBER), List.of())));
    simulation.run(Duration.ofSeconds(2));

    assertThat(told).singleElement().isInstanceOf(StoreEvent.Gap.class);
  }

  @Test
  void a_remembered_index_of_the_former_log_is_reported_as_a_gap() {
    long seen = fill();
    long logId = await(server.service().logId());
    assertThat(await(guest.logId())).isEqualTo(logId);
    replace();
    for (ConsistentStore<String, String> store : List.of(server.service(), guest)) {
      List<StoreEvent<String, String>> told = new ArrayList<>();
      store.watch(seen + 1, told::add);
      List<StoreEvent<String, String>> toldWithLog = new ArrayList<>();
      store.watch(WatchOptions.<String>all().from(2).inLog(logId), toldWithLog::add);
      simulation.run(Duration.ofSeconds(2));

      assertThat(told).first().isInstanceOf(StoreEvent.Gap.class);
      assertThat(toldWithLog).first().isInstanceOf(StoreEvent.Gap.class);
    }
  }

  @Test
  void a_write_of_a_former_client_is_not_mistaken_for_the_repetition_of_another() {
    await(guest.put("a", "1"));
    server.stop();
    server.wipe();
    server.restart();
    simulation.run(Duration.ofSeconds(10));

    // The new client's session has the id of the former one, and is one command ahead.
    ConsistentStore<String, String> other =
        simulation
            .node(
                NodeId.of("h"),
                environment ->
                    ConsistentStore.remote(
                        environment, "config", List.of(MEMBER), Codec.STRING, Codec.STRING))
            .service();
    await(other.put("b", "1"));
    await(other.put("b", "2"));
    await(guest.put("a", "2"));

    assertThat(await(server.service().get("a"))).isPresent();
  }

  @Test
  void fencing_tokens_are_higher_than_those_of_all_earlier_holders() {
    fill();
    long before = token(server.service());
    assertThat(token(guest)).isGreaterThan(before);
    before = token(server.service());

    replace();

    long after = token(guest);
    assertThat(after).isGreaterThan(before);
    assertThat(token(server.service())).isGreaterThan(after);
  }

  @Test
  void a_holder_from_the_former_log_does_not_take_a_lock_back() {
    Duration ttl = Duration.ofSeconds(5);
    DistributedLock former = new DistributedLock(guest, "job", "x", ttl);
    DistributedLock.Held before = await(former.acquire(LIMIT)).orElseThrow();
    server.stop();
    server.wipe();
    server.restart();

    DistributedLock lock = new DistributedLock(server.service(), "job", "y", ttl);
    DistributedLock.Held held = await(lock.acquire(LIMIT)).orElseThrow();
    // Both values have the same version, each in its own log.
    assertThat(held.fencingToken() % 1_000).isEqualTo(before.fencingToken() % 1_000);
    simulation.run(Duration.ofSeconds(20));

    assertThat(held.isHeld()).isTrue();
    assertThat(before.isHeld()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_release_from_the_former_log_does_not_delete_the_lock_of_a_new_holder(boolean closeStore) {
    Duration ttl = Duration.ofSeconds(60);
    DistributedLock.Held before =
        await(new DistributedLock(guest, "job", "x", ttl).acquire(LIMIT)).orElseThrow();
    server.stop();
    server.wipe();
    server.restart();
    DistributedLock lock = new DistributedLock(server.service(), "job", "y", ttl);
    DistributedLock.Held held = await(lock.acquire(LIMIT)).orElseThrow();
    assertThat(held.fencingToken() % 1_000).isEqualTo(before.fencingToken() % 1_000);
    simulation.run(Duration.ofSeconds(2));

    if (closeStore) {
      guest.close();
    } else {
      before.close();
    }
    simulation.run(Duration.ofSeconds(5));

    assertThat(await(lock.owner())).contains("y");
  }

  @Test
  void a_counter_does_not_continue_from_its_value_in_the_former_log() {
    SharedCounter former = SharedCounter.of(guest.view("n/", Codec.STRING, Codec.LONG), "visits");
    await(former.add(5));
    server.stop();
    server.wipe();
    server.restart();
    await(
        SharedCounter.of(server.service().view("n/", Codec.STRING, Codec.LONG), "visits").add(100));

    assertThat(await(former.add(1))).isEqualTo(101);
  }

  private long token(ConsistentStore<String, String> store) {
    DistributedLock lock = new DistributedLock(store, "job", "x", Duration.ofSeconds(5));
    try (DistributedLock.Held held = await(lock.acquire(LIMIT)).orElseThrow()) {
      return held.fencingToken();
    }
  }

  private long fill() {
    long version = 0;
    for (int i = 0; i < 100; i++) {
      version = await(server.service().put("price", "" + i));
    }
    return version;
  }

  /** Replaces the cluster with one that has the same data and a shorter log. */
  private void replace() {
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    await(server.service().backup(backup));
    server.stop();
    server.wipe();
    server.restart();
    await(server.service().restore(new ByteArrayInputStream(backup.toByteArray())));
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }
}
