package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNetwork;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Stores, locks and elections for processes outside the group. */
class OutsideTest extends SimCluster<ConsistentStore<String, String>> {
  private static final List<NodeId> MEMBERS = List.of(id("a"), id("b"), id("c"));
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final List<SimNode<ConsistentStore<String, String>>> members = nodes;

  private static NodeId id(String name) {
    return NodeId.of(name);
  }

  OutsideTest() {
    super(Simulation.seeded(31), LIMIT);
  }

  private void startMembers() {
    startAll(MEMBERS, environment -> open(environment, MEMBERS));
  }

  private static ConsistentStore<String, String> open(Environment environment, List<NodeId> first) {
    connect(environment);
    return ConsistentStore.open(Raft.open(environment), "kv", first, Codec.STRING, Codec.STRING);
  }

  /** Replaces the {@code i}th of the first members by a new node. */
  private void replace(int i) {
    NodeId successor = id(List.of("d", "e", "f").get(i));
    start(successor, environment -> open(environment, List.of()));
    await(members.get(i + 1).service().node().replaceMember(MEMBERS.get(i), successor, LIMIT));
  }

  private SimNode<ConsistentStore<String, String>> guest(String name) {
    return simulation.node(
        id(name),
        environment -> {
          connect(environment);
          return ConsistentStore.remote(environment, "kv", MEMBERS, Codec.STRING, Codec.STRING);
        });
  }

  private static void connect(Environment environment) {
    connect(environment, ids("a", "b", "c", "d", "e", "f"));
  }

  private SimNode<ConsistentStore<String, String>> leader() {
    simulation.runUntil(() -> members.stream().anyMatch(OutsideTest::leads), LIMIT);
    return members.stream().filter(OutsideTest::leads).findFirst().orElseThrow();
  }

  private static boolean leads(SimNode<ConsistentStore<String, String>> node) {
    return node.isRunning() && node.service().node().status().role() == Role.LEADER;
  }

  @Test
  void a_process_outside_reads_and_writes_like_a_member() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();

    long version = await(guest.put("k", "v"));

    assertThat(await(members.get(0).service().get("k"))).contains(new Versioned<>("v", version));
    assertThat(await(guest.get("k"))).contains(new Versioned<>("v", version));
    assertThat(await(guest.get("k", Read.LEASE))).isPresent();
    assertThat(await(guest.get("k", Read.atLeast(version)))).isPresent();
    assertThat(await(guest.get("none"))).isEmpty();
    assertThat(await(guest.compareAndSet("k", version + 1, "w"))).isEmpty();
    assertThat(await(guest.compareAndSet("k", version, "w"))).isPresent();
    await(guest.put("short", "lived", Duration.ofSeconds(20)));
    assertThat(await(guest.timeLeft("short")).orElseThrow())
        .isBetween(Duration.ofSeconds(15), Duration.ofSeconds(20));
    assertThat(await(guest.scanAll(10, Read.LINEARIZABLE)).items())
        .extracting(Scan.Item::key)
        .containsExactly("k", "short");
  }

  @Test
  void an_idle_process_outside_follows_a_group_whose_members_are_all_replaced() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();
    await(guest.put("k", "v"));
    for (int i = 0; i < 3; i++) {
      replace(i);
      simulation.run(Duration.ofSeconds(40));
      members.get(i).stop();
    }

    assertThat(await(guest.put("k", "w"))).isPositive();
    assertThat(await(guest.get("k")).orElseThrow().value()).isEqualTo("w");
    assertThat(await(guest.keepIfAbsent("lock", "g", LIMIT, Duration.ZERO))).isPresent();
  }

  @Test
  void a_watcher_outside_follows_a_group_whose_members_are_all_replaced_within_seconds() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();
    List<StoreEvent<String, String>> events = new ArrayList<>();
    await(guest.watch(WatchOptions.all(), events::add).begun());
    for (int i = 0; i < 3; i++) {
      replace(i);
      simulation.run(Duration.ofSeconds(1));
      members.get(i).stop();
    }

    long version = await(members.get(3).service().put("k", "v"));
    simulation.runUntil(() -> !events.isEmpty(), LIMIT);

    assertThat(events).containsExactly(new StoreEvent.Put<>("k", "v", version));
    assertThat(await(guest.get("k"))).isPresent();
  }

  @Test
  void a_writer_outside_follows_a_group_whose_members_are_all_replaced_within_seconds() {
    startMembers();
    // Each client begins with another member, and some notice no failure until the last one stops.
    List<ConsistentStore<String, String>> guests =
        Stream.of("g", "h", "i", "j", "k", "l").map(name -> guest(name).service()).toList();
    guests.forEach(guest -> await(guest.put("k", "v")));
    for (int i = 0; i < 3; i++) {
      simulation.run(Duration.ofSeconds(1));
      replace(i);
      members.get(i).stop();

      guests.forEach(guest -> assertThat(await(guest.put("k", "v"))).isPositive());
    }
  }

  @Test
  void a_writer_outside_sends_only_its_commands_and_only_to_the_present_leader() {
    startMembers();
    ConsistentStore<String, String> guest = guest("guest").service();
    await(guest.ready());
    SimNetwork network = simulation.network();
    network.options(network.options().withLatency(Duration.ofMillis(20), Duration.ZERO));
    int[] received = {0};
    simulation.trace(line -> received[0] += line.endsWith(" NETWORK guest") ? 1 : 0);
    for (NodeId leader : MEMBERS) {
      lead(leader);
      putSlowly(guest, 2);
      received[0] = 0;

      for (int i = 0; i < 5; i++) {
        // Enough for two round trips, but not for three.
        simulation.await(guest.put("k", "v"), Duration.ofMillis(110));
        simulation.run(Duration.ofSeconds(1));
      }

      assertThat(received[0]).as("answers, and the query every 30 s").isBetween(5, 6);
    }
  }

  @Test
  void a_writer_outside_that_cannot_reach_the_leader_is_not_delayed() {
    startMembers();
    ConsistentStore<String, String> guest = guest("guest").service();
    await(guest.ready());
    for (NodeId leader : MEMBERS) {
      lead(leader);
      simulation.network().block(id("guest"), leader);
      putSlowly(guest, 2);

      for (int i = 0; i < 70; i++) {
        simulation.await(guest.put("k", "v"), Duration.ofMillis(100));
        simulation.run(Duration.ofSeconds(1));
      }
      simulation.network().unblock(id("guest"), leader);
    }
  }

  private void lead(NodeId leader) {
    for (SimNode<ConsistentStore<String, String>> member : members) {
      if (member.service().node().status().role() == Role.LEADER && !member.id().equals(leader)) {
        await(member.service().node().transferLeadership(leader));
      }
    }
    simulation.run(Duration.ofSeconds(1));
  }

  private void putSlowly(ConsistentStore<String, String> store, int puts) {
    for (int i = 0; i < puts; i++) {
      await(store.put("k", "v"));
      simulation.run(Duration.ofSeconds(1));
    }
  }

  @Test
  void a_new_process_outside_finds_the_group_through_a_removed_member_that_still_runs() {
    startMembers();
    for (int i = 0; i < 3; i++) {
      replace(i);
    }
    ConsistentStore<String, String> guest = guest("g").service();

    await(guest.ready());

    assertThat(await(guest.put("k", "v"))).isPositive();
  }

  @Test
  void a_member_that_was_removed_long_ago_does_not_make_a_client_forget_the_present_ones() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();
    List<StoreEvent<String, String>> events = new ArrayList<>();
    await(guest.watch(WatchOptions.all(), events::add).begun());
    for (int i = 0; i < 3; i++) {
      replace(i);
      simulation.run(Duration.ofSeconds(1));
    }
    // Only a, which knows b, c and d, keeps running besides the last two voters.
    await(members.get(5).service().node().removeMember(id("d"), LIMIT));
    members.subList(1, 4).forEach(SimNode::stop);
    simulation.run(Duration.ofSeconds(1));

    members.subList(4, 6).forEach(SimNode::stop);
    simulation.run(Duration.ofSeconds(40));
    members.subList(4, 6).forEach(SimNode::restart);
    await(guest.ready());

    long version = await(guest.put("k", "v"));
    simulation.runUntil(() -> events.contains(new StoreEvent.Put<>("k", "v", version)), LIMIT);
  }

  @Test
  void a_scan_from_outside_has_all_values_however_large() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();
    await(guest.put("a", "x".repeat(1_080 << 10)));
    for (int i = 0; i < 5; i++) {
      await(guest.put("k" + i, "x".repeat(500_000)));
    }
    await(guest.put("z", "last"));

    assertThat(keys(await(guest.scanAll(9, Read.LINEARIZABLE))))
        .containsExactly("a", "k0", "k1", "k2", "k3", "k4", "z");
    assertThat(keys(await(guest.scanAll(6, Read.LINEARIZABLE)))).hasSize(6);
    assertThat(keys(await(guest.scanAll(1, Read.LINEARIZABLE)))).containsExactly("a");
    assertThat(keys(await(guest.scan("k1", "k4", 9, Read.LINEARIZABLE))))
        .containsExactly("k1", "k2", "k3");
  }

  @Test
  void pages_are_limited_in_bytes_on_members_and_outside_and_in_views() {
    startMembers();
    ConsistentStore<String, String> member = members.get(0).service();
    for (int i = 10; i < 50; i++) {
      await(member.put("v/" + i, i < 30 ? "small" : "x".repeat(300_000)));
    }
    await(member.put("w", "outside the view"));

    for (ConsistentStore<String, String> store : List.of(member, guest("g").service())) {
      ConsistentStore<String, String> view = store.view("v/", Codec.STRING, Codec.STRING);
      List<String> keys = new ArrayList<>(List.of("10"));
      List<Scan.Item<String, String>> page;
      do {
        page = await(view.scanAfter(keys.get(keys.size() - 1), Read.LINEARIZABLE)).items();
        page.forEach(item -> keys.add(item.key()));
        assertThat(page.stream().mapToInt(item -> item.value().length()).sum())
            .isLessThan(1_300_000);
      } while (!page.isEmpty());

      assertThat(keys).hasSize(40).isSorted().doesNotHaveDuplicates();
    }
  }

  @Test
  void a_scan_of_several_pages_shows_one_moment_while_the_store_changes() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();
    String large = "x".repeat(400_000);
    for (int i = 0; i < 8; i++) {
      await(guest.put("k" + i, large));
    }
    for (int round = 0; round < 6; round++) {
      int current = round;
      CompletableFuture<Scan<String, String>> scan = guest.scanAll(100, Read.LINEARIZABLE);
      // Both ends are always written together; the pair is on the first and the last page.
      for (int i = 0; i < 40; i++) {
        int write = i;
        simulation.at(
            Duration.ofMillis(i),
            () ->
                members
                    .get(1)
                    .service()
                    .transaction()
                    .put("a", current + "/" + write)
                    .put("z", current + "/" + write)
                    .commit());
      }
      Scan<String, String> found = await(scan);

      assertThat(found.items().get(0).value())
          .isEqualTo(found.items().get(found.items().size() - 1).value());
      simulation.run(Duration.ofSeconds(1));
    }
  }

  private static List<String> keys(Scan<String, String> scan) {
    return scan.items().stream().map(Scan.Item::key).toList();
  }

  @Test
  void commands_from_outside_are_applied_once_while_members_die_one_after_another() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();
    await(guest.put("warm", "up"));
    List<CompletableFuture<Optional<Long>>> writes = new ArrayList<>();

    for (int i = 0; i < 60; i++) {
      // A repeated application would find the key present, and report it.
      writes.add(guest.putIfAbsent("k" + i, "v"));
      if (i % 20 == 5) {
        SimNode<?> victim = i == 5 ? leader() : members.get(i / 20);
        victim.crash();
        simulation.run(Duration.ofMillis(700));
        victim.restart();
      }
      simulation.run(Duration.ofMillis(30));
    }

    for (CompletableFuture<Optional<Long>> write : writes) {
      assertThat(await(write)).isPresent();
    }
  }

  @Test
  void a_watcher_outside_is_told_of_each_change_once_in_order_whoever_tells_it() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();
    await(guest.put("w/0", "0"));
    List<String> told = new ArrayList<>();
    StoreWatch watch =
        guest.watch(
            WatchOptions.prefix("w/").from(1),
            event -> {
              if (event instanceof StoreEvent.Put<String, String> put) {
                told.add(put.value());
              } else if (event instanceof StoreEvent.Deleted<String, String> deleted) {
                told.add("-" + deleted.key());
              }
            });
    for (int i = 1; i < 40; i++) {
      await(members.get(2).service().put((i % 2 == 0 ? "w/" : "x/") + i, "" + i));
      if (i == 15) {
        members.get(0).crash();
      } else if (i == 20) {
        members.get(0).restart();
      } else if (i == 25) {
        members.get(1).crash();
      } else if (i == 30) {
        members.get(1).restart();
      }
      simulation.run(Duration.ofMillis(i % 3 * 40));
    }
    await(guest.delete("w/0"));
    simulation.run(Duration.ofSeconds(8));

    List<String> expected = new ArrayList<>(List.of("0"));
    for (int i = 2; i < 40; i += 2) {
      expected.add("" + i);
    }
    expected.add("-w/0");
    assertThat(told).isEqualTo(expected);
    watch.close();
  }

  @Test
  void a_lock_is_held_by_one_process_outside_at_a_time() {
    startMembers();
    DistributedLock first = lock(guest("g").service(), "g");
    DistributedLock second = lock(guest("h").service(), "h");

    DistributedLock.Held held = await(first.acquire(Duration.ofSeconds(5))).orElseThrow();
    assertThat(await(second.tryAcquire())).isEmpty();
    CompletableFuture<Optional<DistributedLock.Held>> waiting =
        second.acquire(Duration.ofSeconds(20));
    simulation.run(Duration.ofSeconds(8));
    assertThat(waiting).isNotDone();
    held.close();

    assertThat(await(waiting).orElseThrow().fencingToken()).isGreaterThan(held.fencingToken());
  }

  @Test
  void processes_outside_get_a_lock_in_the_order_of_their_requests_though_the_leader_changes() {
    startMembers();
    List<String> order = new ArrayList<>();
    List<String> names = List.of("g", "h", "i", "j", "k", "l");
    SimNode<ConsistentStore<String, String>> leader = leader();
    DistributedLock.Held held = await(lock(guest("f").service(), "f").tryAcquire()).orElseThrow();
    for (String name : names) {
      lock(guest(name).service(), name)
          .acquire(LIMIT)
          .thenAccept(turn -> {
            order.add(name);
            simulation.at(Duration.ofMillis(10), turn.orElseThrow()::close);
          });
      simulation.run(Duration.ofMillis(50));
    }
    leader.crash();
    simulation.run(Duration.ofSeconds(3));
    assertThat(order).isEmpty();
    held.close();
    simulation.run(Duration.ofSeconds(3));

    assertThat(order).isEqualTo(names);
  }

  @Test
  void a_watch_polls_members_that_refuse_its_long_poll() {
    startMembers();
    await(members.get(0).service().ready());
    members.forEach(member -> StoreService.of(member.service().environment()).channel().close());
    ConsistentStore<String, String> guest = guest("g").service();
    List<String> told = new ArrayList<>();
    await(
        guest
            .watch(
                WatchOptions.key("k"),
                event -> told.add(((StoreEvent.Put<String, String>) event).value()))
            .begun());
    simulation.run(Duration.ofSeconds(5));
    await(guest.put("k", "v"));
    simulation.run(Duration.ofMillis(200));

    assertThat(told).containsExactly("v");
  }

  @Test
  void a_member_with_a_new_disk_that_is_cut_off_does_not_lower_fencing_tokens() {
    startMembers();
    long token = 0;
    await(members.get(0).service().ready());
    simulation.run(Duration.ofSeconds(1));
    members.get(2).stop();
    members.get(2).wipe();
    simulation.network().block(id("a"), id("c"));
    simulation.network().block(id("b"), id("c"));
    members.get(2).restart();

    for (int i = 0; i < 20; i++) {
      ConsistentStore<String, String> guest = guest("g" + i).service();
      Kept kept = await(guest.keep("k", "v", Duration.ofSeconds(60)));
      assertThat(kept.fencingToken()).isGreaterThan(token);
      token = kept.fencingToken();
    }
  }

  @Test
  void local_reads_from_outside_leave_a_removed_member_that_still_runs() {
    startMembers();
    await(members.get(0).service().put("k", "old"));
    simulation.run(Duration.ofSeconds(1));
    ConsistentStore<String, String> guest =
        simulation
            .node(
                id("g"),
                environment ->
                    ConsistentStore.remote(
                        environment, "kv", List.of(id("a")), Codec.STRING, Codec.STRING))
            .service();
    assertThat(await(guest.get("k", Read.LOCAL)).orElseThrow().value()).isEqualTo("old");

    replace(0);
    await(members.get(1).service().put("k", "new"));
    simulation.run(Duration.ofSeconds(5));

    assertThat(await(guest.get("k", Read.LOCAL)).orElseThrow().value()).isEqualTo("new");
  }

  @Test
  void a_watch_that_is_resumed_before_the_store_answers_has_no_gap() {
    startMembers();
    long seen = await(members.get(0).service().put("k", "1"));
    long logId = await(members.get(0).service().logId());
    long missed = await(members.get(0).service().put("k", "2"));
    members.forEach(SimNode::stop);
    members.get(0).restart();
    WatchOptions<String> resumed = WatchOptions.key("k").from(seen + 1).inLog(logId);
    List<StoreEvent<String, String>> events = new ArrayList<>();

    members.get(0).service().watch(resumed, events::add);
    guest("g").service().watch(resumed, events::add);
    simulation.run(Duration.ofSeconds(20));
    members.get(1).restart();
    simulation.run(Duration.ofSeconds(10));

    assertThat(events).hasSize(2).containsOnly(new StoreEvent.Put<>("k", "2", missed));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_holder_that_missed_a_renewal_tells_its_own_value_from_an_equal_one(boolean replaced) {
    startMembers();
    ConsistentStore<String, String> member = members.get(0).service();
    await(member.ready());
    Duration ttl = Duration.ofSeconds(60);
    Kept first = await(guest("g").service().keep("k", "worker", ttl));
    simulation.run(Duration.ofMillis(19_900));
    MEMBERS.forEach(id -> simulation.network().clog(id, id("g"), Duration.ofSeconds(7)));
    simulation.run(Duration.ofSeconds(1));

    Kept last = first;
    if (replaced) {
      await(member.delete("k"));
      last = await(member.keepIfAbsent("k", "worker", ttl, LIMIT)).orElseThrow();
    }
    simulation.run(Duration.ofMinutes(2));

    assertThat(last.isKept()).isTrue();
    assertThat(first.isKept()).isEqualTo(!replaced);
  }

  private static DistributedLock lock(ConsistentStore<String, String> store, String owner) {
    return new DistributedLock(store, "job", owner, Duration.ofSeconds(2));
  }

  @Test
  void processes_outside_elect_one_of_them_and_terms_of_office_do_not_overlap() {
    startMembers();
    List<SimNode<LeaderElection>> candidates = new ArrayList<>();
    for (String name : List.of("g", "h", "i")) {
      candidates.add(
          simulation.node(
              id(name),
              environment -> {
                connect(environment);
                return LeaderElection.open(
                    ConsistentStore.remote(environment, "kv", MEMBERS, Codec.STRING, Codec.STRING),
                    "trainer",
                    Duration.ofSeconds(1));
              }));
    }
    int[] most = new int[1];
    simulation.every(
        Duration.ofMillis(5),
        () ->
            most[0] = Math.max(most[0], (int) candidates.stream().filter(this::inOffice).count()));
    long token = 0;
    for (int i = 0; i < 4; i++) {
      simulation.runUntil(() -> candidates.stream().anyMatch(this::inOffice), LIMIT);
      SimNode<LeaderElection> leader =
          candidates.stream().filter(this::inOffice).findFirst().orElseThrow();
      assertThat(leader.service().fencingToken().orElseThrow()).isGreaterThan(token);
      assertThat(await(leader.service().confirm()))
          .isEqualTo(leader.service().fencingToken().orElseThrow());
      token = leader.service().fencingToken().orElseThrow();
      simulation.run(Duration.ofMillis(300));
      candidates.forEach(each -> assertThat(each.service().leader()).contains(leader.id()));
      if (i == 0) {
        leader.service().resign();
      } else if (i == 1) {
        simulation.network().isolate(leader.id());
        simulation.run(Duration.ofSeconds(2));
        simulation.network().heal();
      } else {
        leader.crash();
        simulation.run(Duration.ofSeconds(2));
        leader.restart();
      }
    }

    assertThat(most[0]).isEqualTo(1);
  }

  @Test
  void a_leader_that_has_resigned_follows_its_successor_without_waiting_for_a_lease() {
    startMembers();
    Duration lease = Duration.ofMinutes(1);
    LeaderElection first = LeaderElection.open(guest("g").service(), "trainer", lease);
    simulation.runUntil(first::isLeader, LIMIT);
    LeaderElection second = LeaderElection.open(guest("h").service(), "trainer", lease);
    simulation.run(Duration.ofSeconds(1));
    await(first.resign());
    simulation.runUntil(second::isLeader, LIMIT);

    second.close();

    simulation.runUntil(first::isLeader, Duration.ofSeconds(2));
  }

  @Test
  void an_election_names_no_leader_while_an_operator_has_overwritten_its_key() {
    startMembers();
    Duration lease = Duration.ofSeconds(3);
    LeaderElection first = LeaderElection.open(guest("g").service(), "trainer", lease);
    simulation.runUntil(first::isLeader, LIMIT);
    LeaderElection second = LeaderElection.open(guest("h").service(), "trainer", lease);
    simulation.runUntil(() -> second.leader().isPresent(), LIMIT);

    await(members.get(0).service().put("election/trainer", "paused for maintenance"));
    simulation.run(Duration.ofSeconds(1));

    assertThat(second.leader()).isEmpty();
  }

  private boolean inOffice(SimNode<LeaderElection> node) {
    return node.isRunning() && node.service().isLeader();
  }

  @Test
  void a_removed_member_does_not_delay_the_reads_of_a_client() {
    startMembers();
    await(members.get(0).service().node().removeMember(id("c"), LIMIT));
    simulation.run(Duration.ofSeconds(10));

    for (int i = 0; i < 8; i++) {
      simulation.await(guest("g" + i).service().get("k"), Duration.ofMillis(500));
    }
  }

  @Test
  void a_watch_reports_that_its_member_was_removed_and_continues_if_it_is_added_again() {
    startMembers();
    List<StoreEvent<String, String>> told = new ArrayList<>();
    StoreWatch watch = members.get(2).service().watch(WatchOptions.all(), told::add);
    await(watch.begun());
    simulation.network().isolate(id("c"));
    simulation.run(LIMIT);
    simulation.network().heal();
    simulation.run(LIMIT);
    assertThat(watch.failure()).isNotDone();

    await(members.get(0).service().node().removeMember(id("c"), LIMIT));

    assertThat(await(watch.failure())).hasMessageContaining("member of group kv");
    await(members.get(0).service().node().addMember(id("c"), LIMIT));
    await(members.get(0).service().put("k", "v"));
    simulation.runUntil(() -> told.size() == 1, LIMIT);
  }

  @Test
  void a_watch_reports_that_its_member_has_stopped_or_its_store_was_closed() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();
    ConsistentStore<String, String> view =
        members.get(2).service().view("v/", Codec.STRING, Codec.STRING);
    StoreWatch outside = guest.watch(WatchOptions.all(), event -> {});
    StoreWatch inside = view.watch(WatchOptions.all(), event -> {});
    await(outside.begun());
    await(inside.begun());

    members.get(2).disk().failNextSync();
    guest.put("k", "v");

    assertThat(await(inside.failure())).hasMessageContaining("the log has stopped");
    assertThat(outside.failure()).isNotDone();
    guest.close();
    assertThat(await(outside.failure())).hasMessageContaining("closed");
  }

  @Test
  void callers_that_try_at_the_same_time_all_get_free_permits() {
    startMembers();
    for (int round = 0; round < 10; round++) {
      List<CompletableFuture<Optional<Kept>>> calls =
          members.stream()
              .map(member -> member.service().view("permits/", Codec.LONG, Codec.STRING))
              .map(view -> SharedSemaphore.of(view, 3, "owner", LIMIT).tryAcquire(1))
              .toList();

      calls.stream().map(call -> await(call).orElseThrow()).toList().forEach(Kept::close);
      simulation.run(Duration.ofSeconds(1));
    }
  }

  @Test
  void a_client_works_although_every_answer_takes_longer_than_one_attempt() {
    startMembers();
    ConsistentStore<String, String> guest = guest("g").service();
    await(guest.put("k", "near"));
    NetworkOptions slow =
        NetworkOptions.lan().withLatency(Duration.ofMillis(700), Duration.ofMillis(1));
    for (NodeId member : MEMBERS) {
      simulation.network().options(id("g"), member, slow);
      simulation.network().options(member, id("g"), slow);
    }

    long version = await(guest.put("k", "far"));

    simulation.run(LIMIT);
    assertThat(await(guest.get("k"))).contains(new Versioned<>("far", version));
  }

  @Test
  void the_waiting_callers_of_a_closed_client_leave_the_line() {
    startMembers();
    Kept held = await(members.get(0).service().keep("k", "holder", LIMIT));
    ConsistentStore<String, String> guest = guest("g").service();
    for (int i = 0; i < 50; i++) {
      guest.keepIfAbsent("k", "guest", LIMIT, LIMIT);
    }
    simulation.run(Duration.ofSeconds(1));
    CompletableFuture<Optional<Kept>> next =
        members.get(1).service().keepIfAbsent("k", "next", LIMIT, LIMIT);
    guest.close();
    simulation.run(Duration.ofMillis(100));

    held.close();

    assertThat(simulation.await(next, Duration.ofSeconds(1))).isPresent();
  }

  @Test
  void an_election_on_a_member_that_has_stopped_names_no_former_leader() {
    startMembers();
    LeaderElection first = LeaderElection.open(members.get(0).service(), "e", LIMIT);
    simulation.runUntil(first::isLeader, LIMIT);
    LeaderElection second = LeaderElection.open(members.get(1).service(), "e", LIMIT);
    simulation.runUntil(() -> second.leader().isPresent(), LIMIT);

    members.get(1).disk().failNextSync();

    simulation.runUntil(() -> second.leader().isEmpty(), LIMIT);
  }

  @Test
  void a_node_that_is_only_in_its_own_list_of_members_names_the_real_voters() {
    startMembers();
    await(members.get(0).service().ready());
    ConsistentStore<String, String> newcomer =
        simulation
            .node(
                id("d"),
                environment ->
                    ConsistentStore.open(
                        Raft.open(environment),
                        "kv",
                        List.of(id("a"), id("d")),
                        Codec.STRING,
                        Codec.STRING))
            .service();

    String reason = await(newcomer.get("k").handle((value, error) -> error.getMessage()));
    assertThat(reason).contains("according to [a] the voters are [a, b, c]");
  }

  @Test
  void a_request_for_many_permits_that_has_timed_out_delays_no_other() {
    startMembers();
    SharedSemaphore semaphore =
        SharedSemaphore.of(
            guest("g").service().view("permits/", Codec.LONG, Codec.STRING), 5, "owner", LIMIT);
    await(semaphore.acquire(1, LIMIT));
    CompletableFuture<Optional<Kept>> all = semaphore.acquire(5, Duration.ofSeconds(2));
    simulation.run(Duration.ofSeconds(1));
    CompletableFuture<Optional<Kept>> one = semaphore.acquire(1, LIMIT);

    assertThat(await(all)).isEmpty();

    assertThat(simulation.await(one, Duration.ofSeconds(1))).isPresent();
  }

  @Test
  void a_request_for_many_permits_whose_process_has_ended_delays_no_other() {
    startMembers();
    SharedSemaphore semaphore = fivePermits(members.get(0).service());
    await(semaphore.acquire(1, LIMIT));
    for (int i = 0; i < 4; i++) {
      SimNode<ConsistentStore<String, String>> guest = guest("g" + i);
      fivePermits(guest.service()).acquire(5, LIMIT);
      simulation.run(Duration.ofSeconds(1));
      CompletableFuture<Optional<Kept>> one = semaphore.acquire(1, LIMIT);

      guest.stop();

      simulation.await(one, Duration.ofSeconds(1)).orElseThrow().close();
    }
  }

  private static SharedSemaphore fivePermits(ConsistentStore<String, String> store) {
    return SharedSemaphore.of(store.view("permits/", Codec.LONG, Codec.STRING), 5, "owner", LIMIT);
  }
}
