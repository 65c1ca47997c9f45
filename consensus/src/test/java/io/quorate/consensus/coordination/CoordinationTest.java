package io.quorate.consensus.coordination;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.SharedCounter;
import io.quorate.consensus.store.SharedSemaphore;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class CoordinationTest extends SimCluster<Coordination> {
  private static final List<NodeId> MEMBERS = ids("a", "b", "c");
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final List<SimNode<Coordination>> members = nodes;
  private final Coordination guest;

  CoordinationTest() {
    super(Simulation.seeded(8), LIMIT);
    startAll(
        MEMBERS,
        environment -> {
          connect(environment, MEMBERS);
          return Coordination.open(Raft.open(environment), MEMBERS);
        });
    guest =
        simulation
            .node(
                NodeId.of("g"),
                environment -> {
                  connect(environment, MEMBERS);
                  return Coordination.remote(environment, MEMBERS);
                })
            .service();
  }

  /** Starts another process, which closes its environment alone when it stops. */
  private SimNode<List<Coordination>> another(String id) {
    return simulation.node(
        NodeId.of(id),
        environment -> {
          connect(environment, MEMBERS);
          return List.of(Coordination.remote(environment, MEMBERS));
        });
  }

  @Test
  void stores_of_one_group_have_types_and_keys_of_their_own() {
    Coordination member = members.get(0).service();
    ConsistentStore<String, String> names = member.store("names", Codec.STRING, Codec.STRING);
    ConsistentStore<Long, byte[]> models = member.store("models", Codec.LONG, Codec.BYTES);
    List<StoreEvent<String, String>> told = new ArrayList<>();
    await(
        guest
            .store("names", Codec.STRING, Codec.STRING)
            .watch(WatchOptions.all(), told::add)
            .begun());

    long version = await(names.put("k", "v"));
    await(models.put(7L, new byte[] {1}));
    await(names.transaction().ifVersion("k", version).put("l", "w").commit());

    for (Coordination shared : List.of(members.get(1).service(), guest)) {
      Scan<String, String> scan =
          await(shared.store("names", Codec.STRING, Codec.STRING).scanAll(10, Read.LINEARIZABLE));
      assertThat(scan.items()).extracting(Scan.Item::key).containsExactly("k", "l");
      assertThat(
              await(
                  shared.store("models", Codec.LONG, Codec.BYTES).scan(0L, 10, Read.LINEARIZABLE)))
          .satisfies(found -> assertThat(found.items()).hasSize(1));
    }
    simulation.run(Duration.ofSeconds(1));
    assertThat(told).hasSize(2).first().isEqualTo(new StoreEvent.Put<>("k", "v", version));
  }

  @Test
  void a_view_is_backed_up_and_restored_on_its_own() {
    ConsistentStore<String, String> from =
        members.get(0).service().store("from", Codec.STRING, Codec.STRING);
    await(from.put("k", "v"));
    await(members.get(0).service().store("g", Codec.STRING, Codec.STRING).put("other", "x"));
    ByteArrayOutputStream backup = new ByteArrayOutputStream();

    assertThat(await(from.backup(backup))).isEqualTo(1);
    ConsistentStore<String, String> to = guest.store("to", Codec.STRING, Codec.STRING);
    await(to.restore(new ByteArrayInputStream(backup.toByteArray())));

    assertThat(await(to.get("k")).orElseThrow().value()).isEqualTo("v");
    assertThat(await(to.scanAll(10, Read.LINEARIZABLE)).items()).hasSize(1);
  }

  @Test
  void permits_of_a_killed_process_return() {
    CompletableFuture<Optional<Kept>> held =
        members.get(0).service().semaphore("gpus", 3, Duration.ofSeconds(2)).acquire(2, LIMIT);
    assertThat(await(held)).isPresent();
    SharedSemaphore others = guest.semaphore("gpus", 3, Duration.ofSeconds(2));
    assertThat(await(others.tryAcquire(2))).isEmpty();
    members.get(0).crash();

    assertThat(await(others.acquire(3, Duration.ofSeconds(10)))).isPresent();
  }

  @Test
  void a_refused_request_for_many_permits_takes_none() {
    SharedSemaphore gpus = members.get(1).service().semaphore("gpus", 4);
    Kept held = await(gpus.tryAcquire(2)).orElseThrow();

    assertThat(await(guest.semaphore("gpus", 4).tryAcquire(3))).isEmpty();
    assertThat(await(guest.semaphore("gpus", 4).tryAcquire(2))).isPresent();
    held.close();
    assertThat(await(gpus.acquire(2, LIMIT))).isPresent();
  }

  @Test
  void permits_are_given_out_in_the_order_of_the_requests() {
    await(guest.ready());
    SharedSemaphore gpus = guest.semaphore("gpus", 4);
    Kept first = await(gpus.tryAcquire(3)).orElseThrow();
    List<Integer> order = new ArrayList<>();
    for (int count : List.of(4, 1, 2)) {
      SharedSemaphore others = members.get(count % 3).service().semaphore("gpus", 4);
      others
          .acquire(count, LIMIT)
          .thenAccept(held -> {
            order.add(count);
            simulation.at(Duration.ofMillis(50), held.orElseThrow()::close);
          });
      simulation.run(Duration.ofMillis(100));
    }
    assertThat(order).isEmpty();
    first.close();
    simulation.run(Duration.ofSeconds(1));

    assertThat(order).containsExactly(4, 1, 2);
  }

  @Test
  void a_caller_of_many_permits_that_stops_waiting_delays_no_caller_behind_it() {
    await(guest.ready());
    assertThat(await(guest.semaphore("gpus", 4).tryAcquire(2))).isPresent();
    List<Coordination> callers = new ArrayList<>(List.of(guest));
    members.forEach(member -> callers.add(member.service()));
    for (Coordination caller : callers) {
      CompletableFuture<Optional<Kept>> large =
          caller.semaphore("gpus", 4).acquire(4, Duration.ofSeconds(2));
      simulation.run(Duration.ofMillis(500));
      CompletableFuture<Optional<Kept>> small = guest.semaphore("gpus", 4).acquire(1, LIMIT);

      assertThat(await(large)).isEmpty();
      simulation.await(small, Duration.ofSeconds(1)).orElseThrow().close();
    }
  }

  @Test
  void a_killed_caller_of_many_permits_delays_no_caller_behind_it() {
    await(guest.ready());
    assertThat(await(guest.semaphore("gpus", 4).tryAcquire(2))).isPresent();
    for (NodeId member : MEMBERS) {
      SimNode<Coordination> caller =
          simulation.node(
              NodeId.of("at-" + member),
              environment -> {
                connect(environment, MEMBERS);
                return Coordination.remote(environment, List.of(member));
              });
      CompletableFuture<Optional<Kept>> large =
          caller.service().semaphore("gpus", 4).acquire(4, LIMIT);
      simulation.run(Duration.ofMillis(500));
      CompletableFuture<Optional<Kept>> small = guest.semaphore("gpus", 4).acquire(1, LIMIT);
      simulation.run(Duration.ofMillis(500));
      assertThat(List.of(large, small)).noneMatch(CompletableFuture::isDone);

      caller.kill();

      simulation.await(small, Duration.ofSeconds(3)).orElseThrow().close();
    }
  }

  @Test
  void a_changed_number_of_permits_counts_at_once_for_the_processes_that_know_it() {
    List<Kept> held = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      held.add(await(guest.semaphore("gpus", 2).tryAcquire(1)).orElseThrow());
    }
    CompletableFuture<Optional<Kept>> old =
        members.get(1).service().semaphore("gpus", 2).acquire(1, LIMIT);
    simulation.run(Duration.ofSeconds(1));
    SharedSemaphore more = members.get(2).service().semaphore("gpus", 4);
    held.add(await(more.acquire(2, LIMIT)).orElseThrow());
    assertThat(old).isNotDone();

    SharedSemaphore fewer = members.get(0).service().semaphore("gpus", 3);
    held.remove(0).close();
    simulation.run(Duration.ofSeconds(1));
    assertThat(await(fewer.acquire(1, Duration.ofSeconds(1)))).isEmpty();
    held.forEach(Kept::close);
    assertThat(await(old)).isPresent();
    assertThat(await(fewer.acquire(2, LIMIT))).isPresent();
  }

  @Test
  void another_process_is_elected_at_once_when_the_leader_closes_its_node() {
    Duration lease = Duration.ofMinutes(1);
    SimNode<List<Coordination>> leader = another("h");
    LeaderElection first = leader.service().get(0).election("indexer", lease);
    simulation.runUntil(first::isLeader, LIMIT);
    LeaderElection second = members.get(1).service().election("indexer", lease);
    leader.stop();

    simulation.runUntil(second::isLeader, Duration.ofSeconds(2));
  }

  @Test
  void a_short_lock_outlasts_a_pause_of_any_member() {
    DistributedLock.Held held =
        await(guest.lock("invoices", Duration.ofSeconds(3)).acquire(LIMIT)).orElseThrow();

    for (SimNode<Coordination> member : members) {
      member.pause(Duration.ofSeconds(5));
      simulation.run(Duration.ofSeconds(10));

      assertThat(held.isHeld()).as("after a pause of %s", member.id()).isTrue();
    }
  }

  @Test
  void a_leader_whose_key_is_deleted_knows_it_at_once() {
    LeaderElection first = guest.election("indexer", Duration.ofMinutes(1));
    simulation.runUntil(first::isLeader, LIMIT);
    LeaderElection second = members.get(1).service().election("indexer", Duration.ofMinutes(1));
    simulation.run(Duration.ofSeconds(1));
    ConsistentStore<byte[], byte[]> all = members.get(2).service().all();
    for (Scan.Item<byte[], byte[]> item : await(all.scanAll(10, Read.LINEARIZABLE)).items()) {
      if (new String(item.key(), UTF_8).contains("election/")) {
        await(all.delete(item.key()));
      }
    }
    simulation.run(Duration.ofSeconds(1));

    assertThat(List.of(first.isLeader(), second.isLeader())).containsExactly(false, true);
  }

  @Test
  void a_component_still_holds_its_lock_while_it_closes_and_can_release_it() {
    SimNode<List<Coordination>> node = another("h");
    DistributedLock.Held held =
        await(node.service().get(0).lock("invoices").acquire(LIMIT)).orElseThrow();
    List<Boolean> heldAtEnd = new ArrayList<>();
    node.environment()
        .onClose(() -> {
          heldAtEnd.add(held.isHeld());
          held.close();
          return CompletableFuture.completedFuture(null);
        });
    node.stop();
    simulation.run(Duration.ofSeconds(1));

    assertThat(heldAtEnd).containsExactly(true);
    assertThat(await(guest.lock("invoices").tryAcquire())).isPresent();
  }

  @Test
  void a_registered_service_is_back_after_an_outage_and_gone_when_its_node_closes() {
    Duration ttl = Duration.ofSeconds(5);
    ConsistentStore<String, String> services =
        members.get(0).service().store("services", Codec.STRING, Codec.STRING);
    SimNode<List<Coordination>> web = another("h");
    web.service().get(0).store("services", Codec.STRING, Codec.STRING).register("web", "h", ttl);
    guest.store("services", Codec.STRING, Codec.STRING).register("mail", "g", ttl);
    simulation.run(Duration.ofSeconds(1));
    simulation.network().isolate(NodeId.of("h"));
    simulation.run(Duration.ofMinutes(1));
    assertThat(await(services.get("web"))).isEmpty();
    simulation.network().heal();
    members.forEach(SimNode::crash);
    simulation.run(Duration.ofMinutes(1));
    members.forEach(SimNode::restart);
    simulation.run(Duration.ofSeconds(20));

    ConsistentStore<String, String> now =
        members.get(0).service().store("services", Codec.STRING, Codec.STRING);
    assertThat(await(now.scanAll(10, Read.LINEARIZABLE)).items()).hasSize(2);
    web.stop();
    simulation.run(Duration.ofSeconds(1));
    assertThat(await(now.get("web"))).isEmpty();
  }

  @Test
  void a_registered_service_is_replaced_by_its_successor() {
    Duration ttl = Duration.ofSeconds(5);
    Registration old =
        guest.store("services", Codec.STRING, Codec.STRING).register("web", "old", ttl);
    simulation.run(Duration.ofSeconds(1));
    ConsistentStore<String, String> services =
        members.get(0).service().store("services", Codec.STRING, Codec.STRING);
    services.register("web", "new", ttl);
    simulation.run(Duration.ofSeconds(20));
    assertThat(await(services.get("web")).orElseThrow().value()).isEqualTo("new");
    old.close();
    simulation.run(Duration.ofSeconds(20));

    assertThat(await(services.get("web")).orElseThrow().value()).isEqualTo("new");
  }

  @Test
  void the_last_node_of_a_group_does_not_wait_for_a_majority_when_it_closes() {
    LeaderElection election = guest.election("indexer", Duration.ofSeconds(30));
    simulation.runUntil(election::isLeader, LIMIT);
    members.forEach(SimNode::crash);
    long beganNanos = simulation.nowNanos();
    simulation.node(NodeId.of("g")).environment().close();

    assertThat(simulation.nowNanos() - beganNanos).isLessThan(1_000_000_000);
  }

  @Test
  void unused_permits_of_a_limit_return_when_a_node_closes() {
    SimNode<List<Coordination>> node = another("h");
    node.service().get(0).limit("mails", 1, Duration.ofDays(1));
    simulation.run(Duration.ofSeconds(5));
    node.stop();
    SharedLimit limit = members.get(0).service().limit("mails", 1, Duration.ofDays(1));

    assertThat(await(limit.acquire(1, Duration.ofSeconds(5)))).isTrue();
  }

  @Test
  void many_processes_add_to_a_counter_at_a_time() {
    List<CompletableFuture<Long>> sums = new ArrayList<>();
    for (int i = 0; i < 3_000; i++) {
      members.forEach(member -> sums.add(member.service().counter("views").add(1)));
      if (i % 3 == 0) {
        simulation.run(Duration.ofMillis(1));
      }
    }
    sums.forEach(this::await);

    assertThat(await(guest.counter("views").get())).isEqualTo(9_000);
  }

  @Test
  void a_value_of_another_type_is_refused_with_its_key() {
    await(guest.store("settings", Codec.STRING, Codec.STRING).put("rate", "0.1"));
    CompletableFuture<?> read = guest.store("settings", Codec.STRING, Codec.LONG).get("rate");

    assertThatThrownBy(() -> await(read)).hasMessageContaining("the value of key rate");
  }

  @Test
  void every_addition_to_a_counter_counts_and_returns_a_sum_of_its_own() {
    List<CompletableFuture<Long>> sums = new ArrayList<>();
    for (int i = 0; i < 300; i++) {
      Coordination shared = i % 4 == 3 ? guest : members.get(i % 4).service();
      // Adds to the counters of four processes, and to new ones beside them.
      sums.add(shared.counter("orders").add(i % 2 == 0 ? 2 : -1));
      if (i % 50 == 0) {
        simulation.run(Duration.ofMillis(3));
      }
    }
    sums.forEach(this::await);

    assertThat(await(guest.counter("orders").get())).isEqualTo(150);
    assertThat(await(guest.counter("other").get())).isZero();
  }

  @Test
  void an_addition_that_no_long_can_hold_fails_alone() {
    SharedCounter counter = guest.counter("orders");
    CompletableFuture<Long> most = counter.add(Long.MAX_VALUE);
    CompletableFuture<Long> more = counter.add(1);
    CompletableFuture<Long> less = counter.add(-5);

    assertThat(await(most)).isEqualTo(Long.MAX_VALUE);
    simulation.runUntil(() -> more.isDone() && less.isDone(), LIMIT);
    assertThat(more).isCompletedExceptionally();
    assertThat(less).isCompletedWithValue(Long.MAX_VALUE - 5);
  }

  @Test
  void locks_elections_and_items_share_the_group() {
    LeaderElection election = members.get(0).service().election("indexer", Duration.ofSeconds(1));
    simulation.runUntil(election::isLeader, LIMIT);
    assertThat(await(guest.lock("indexer").tryAcquire())).isPresent();
    assertThat(await(members.get(1).service().lock("indexer").tryAcquire())).isEmpty();

    AgreedValue<byte[]> item = guest.item("placement");
    assertThat(await(item.compareAndSet(0, new byte[] {1}))).isTrue();
    assertThat(await(members.get(2).service().item("placement").read())).isPresent();
    assertThat(members.get(0).service().node().status().leader()).isPresent();
  }
}
