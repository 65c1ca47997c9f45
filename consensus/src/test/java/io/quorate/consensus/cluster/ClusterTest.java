package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.assembly.ClusterAssembler;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the entry point on simulated nodes, which all have the same settings. */
class ClusterTest extends SimCluster<ClusterTest.Service> {
  private static final String INITIAL_MEMBERS = "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3";
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private ClusterOptions options = ClusterOptions.of("n1", INITIAL_MEMBERS);

  record Service(
      Cluster cluster, ConsistentStore<String, Long> prices, ShardedStore<String, Long> accounts) {}

  ClusterTest() {
    super(Simulation.seeded(7), MINUTE.multipliedBy(5));
  }

  private Service boot(Environment environment) {
    Cluster cluster = Cluster.open(environment, options);
    return new Service(
        cluster,
        cluster.store("prices", Codec.STRING, Codec.LONG),
        cluster.sharded(
            "accounts", Codec.STRING, Codec.LONG, new ShardOptions(4, 3, Optional.empty())));
  }

  private void start(String... names) {
    startAll(ids(names), this::boot);
    simulation.run(Duration.ofMillis(1));
  }

  private Service on(String name) {
    return service(name);
  }

  private void startAndWrite() {
    start("n1", "n2", "n3");
    await(on("n1").cluster().ready());
    await(on("n1").prices().put("mug", 250L));
    await(on("n1").accounts().put("ada", 10L));
    await(on("n1").cluster().topics().create("orders", TopicOptions.of(TopicKind.DURABLE)));
  }

  private void add(String... names) {
    for (String name : names) {
      start(name);
      await(on("n1").cluster().nodes().add(NodeId.of(name), MINUTE.multipliedBy(3)));
    }
  }

  private void assertServes(String name) {
    assertThat(await(on(name).prices().get("mug")).orElseThrow().value()).isEqualTo(250);
    await(on(name).cluster().topics().publish("orders", Message.of("one")));
  }

  private List<String> voters(RaftNode<?, ?, ?> group) {
    return group.status().configuration().voters().stream().map(NodeId::value).toList();
  }

  @Test
  void nodes_start_in_any_order_and_a_write_waits_for_the_first_leader() {
    start("n4", "n3");
    CompletableFuture<Void> ready = on("n3").cluster().ready();
    simulation.run(MINUTE);
    start("n1");
    simulation.run(MINUTE);
    assertThat(ready).isNotDone();

    start("n2");
    await(on("n2").prices().put("mug", 250L));

    await(ready);
    assertThat(await(on("n3").prices().get("mug")).orElseThrow().value()).isEqualTo(250);
    CompletableFuture<Void> later = on("n4").cluster().ready();
    simulation.run(MINUTE);
    assertThat(later).isNotDone();
    await(on("n1").cluster().nodes().add(NodeId.of("n4"), MINUTE));
    await(later);
  }

  @Test
  void five_nodes_survive_two_failures_and_a_dead_founder_is_replaced_everywhere() {
    startAndWrite();
    add("n4", "n5");
    node("n1").kill();
    node("n2").kill();
    simulation.run(Duration.ofSeconds(5));
    assertServes("n4");

    node("n2").restart();
    start("n6");
    await(on("n5").cluster().nodes().replace(NodeId.of("n1"), NodeId.of("n6"), MINUTE));

    await(on("n6").cluster().ready());
    List<String> all = List.of("n2", "n3", "n4", "n5", "n6");
    assertThat(voters(on("n6").cluster().topics().node())).isEqualTo(all);
    assertThat(on("n6").accounts().members().stream().map(NodeId::value)).hasSameElementsAs(all);
    assertThat(await(on("n6").accounts().get("ada")).orElseThrow().value()).isEqualTo(10);
  }

  @Test
  void founders_with_new_disks_do_not_form_a_second_cluster() {
    startAndWrite();
    names().forEach(name -> node(name).kill());
    for (String name : List.of("n2", "n3")) {
      node(name).wipe();
      node(name).restart();
    }
    simulation.run(MINUTE);
    node("n1").restart();
    simulation.run(MINUTE);

    assertThat(on("n2").cluster().coordination().node().status().leader()).isEmpty();
    assertThat(on("n2").cluster().topics().node().status().leader()).isEmpty();
  }

  @Test
  void a_group_that_has_begun_is_not_founded_again_while_its_last_replica_is_closed() {
    startAndWrite();
    on("n1").cluster().topics().close();
    for (String name : List.of("n2", "n3")) {
      node(name).kill();
      node(name).wipe();
      node(name).restart();
      simulation.run(MINUTE);
    }

    assertThat(await(on("n2").prices().get("mug"))).isPresent();
    assertThat(on("n2").cluster().topics().node().status().leader()).isEmpty();
  }

  @Test
  void the_pause_of_a_backup_lasts_longer_over_a_slow_link() {
    startAndWrite();
    assertThat(resumesAfter(Duration.ofSeconds(10))).isFalse();

    names().forEach(name -> simulation.network().zone(name, NodeId.of(name)));
    Duration trip = Duration.ofMillis(400);
    simulation.network().roundTrip("n1", "n2", trip).roundTrip("n1", "n3", trip);
    simulation.network().roundTrip("n2", "n3", trip);
    simulation.run(MINUTE);

    assertThat(resumesAfter(Duration.ofSeconds(10))).isTrue();
  }

  private boolean resumesAfter(Duration pause) {
    Admin admin = Admin.of(node("n1").environment());
    Report store = Report.of("kind", "sharded").with("name", "accounts");
    Report paused = await(admin.ask(NodeId.of("n1"), "pause", store, MINUTE));
    simulation.run(pause);
    Report arguments = store.with("pauses", paused.reports("pauses"));
    return await(
        admin.ask(NodeId.of("n1"), "resume", arguments, MINUTE).handle((done, e) -> e == null));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2_000, 3_500, 20_000})
  void a_single_founder_with_a_new_disk_asks_the_nodes_that_it_knows(int roundTripMillis) {
    List<NodeId> all = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
    Function<Environment, Cluster> boot = firstOf(all);
    List<SimNode<Cluster>> grown = all.stream().map(id -> simulation.node(id, boot)).toList();
    simulation.run(Duration.ofSeconds(10));
    await(grown.get(0).service().coordination().counter("orders").add(7));
    await(grown.get(0).service().nodes().set(all, MINUTE));

    grown.get(0).kill();
    grown.get(0).wipe();
    simulation.run(MINUTE);
    simulation.network().zone("far", all.get(0)).zone("near", all.get(1), all.get(2));
    simulation.network().roundTrip("far", "near", Duration.ofMillis(roundTripMillis));
    grown.get(0).restart();
    simulation.run(MINUTE);
    simulation.network().roundTrip("far", "near", Duration.ofMillis(1));
    simulation.run(MINUTE);

    assertThat(await(grown.get(0).service().coordination().counter("orders").get())).isEqualTo(7);
  }

  @Test
  void a_single_founder_waits_for_silent_addresses_of_its_peers() {
    options = ClusterOptions.of("n1", "n1=127.0.0.1:1");
    start("n2");
    options = options.withEnvironment(its -> its.withPeers(node("n2").address()));
    start(NodeId.of("n1"), this::boot);
    simulation.network().isolate(NodeId.of("n2"));
    simulation.run(MINUTE);
    assertThat(on("n1").cluster().coordination().node().status().lastIndex()).isZero();

    simulation.network().heal();
    await(on("n1").cluster().coordination().ready());
  }

  @Test
  void a_single_founder_begins_alone_if_the_other_hosts_refuse_connections() {
    List<NodeId> all = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
    all.subList(1, 3).forEach(id -> simulation.node(id, environment -> id).stop());

    await(simulation.node(all.get(0), firstOf(all)).service().ready());
  }

  private static Function<Environment, Cluster> firstOf(List<NodeId> all) {
    return environment -> {
      Raft raft = Raft.open(environment);
      return ClusterAssembler.open(
          raft,
          Coordination.open(raft, List.of()),
          ClusterOptions.of(raft, all.subList(0, 1)).withMajorityBootstrap(all));
    };
  }

  @Test
  void a_founder_with_a_new_disk_receives_the_data() {
    startAndWrite();
    node("n2").kill();
    node("n2").wipe();
    node("n2").restart();
    simulation.run(Duration.ofMillis(1));

    await(on("n2").cluster().ready());
    simulation.run(Duration.ofSeconds(10));
    node("n1").kill();
    simulation.run(Duration.ofSeconds(5));
    assertServes("n2");
  }

  @Test
  void a_distant_voter_with_a_new_disk_votes_again_while_writes_continue() {
    startAndWrite();
    node("n2").kill();
    node("n2").wipe();
    simulation
        .network()
        .zone("far", NodeId.of("n2"))
        .zone("near", NodeId.of("n1"), NodeId.of("n3"));
    simulation.network().roundTrip("far", "near", Duration.ofMillis(200));
    ConsistentStore<String, Long> busy = on("n1").cluster().store("busy", Codec.STRING, Codec.LONG);
    simulation.every(Duration.ofMillis(50), () -> busy.put("time", simulation.nowNanos()));
    node("n2").restart();
    simulation.run(Duration.ofMillis(1));

    simulation.await(on("n2").cluster().ready(), Duration.ofSeconds(30));
    node("n3").kill();
    simulation.run(Duration.ofSeconds(5));
    assertThat(await(busy.put("last", 1L))).isPositive();
  }

  @Test
  void a_change_of_one_group_changes_the_list_instead_of_being_undone() {
    startAndWrite();
    start("n4", "n5");

    await(on("n2").cluster().topics().node().addMember(NodeId.of("n4"), MINUTE));
    await(on("n2").cluster().coordination().node().addMember(NodeId.of("n5"), MINUTE));
    simulation.run(MINUTE);

    assertThat(await(on("n1").cluster().nodes().current())).hasSize(5);
    assertThat(voters(on("n1").cluster().topics().node())).hasSize(5);
  }

  @Test
  void a_node_that_stays_silent_is_removed_unless_only_three_would_be_left() {
    options = options.withRemovalAfter(MINUTE.multipliedBy(2));
    startAndWrite();
    add("n4");
    node("n2").kill();
    simulation.run(MINUTE);
    assertThat(await(on("n1").cluster().nodes().current())).hasSize(4);

    simulation.run(MINUTE.multipliedBy(3));
    node("n3").kill();
    simulation.run(MINUTE.multipliedBy(4));

    assertThat(on("n1").accounts().members().stream().map(NodeId::value))
        .containsExactlyInAnyOrder("n1", "n3", "n4");
    assertThat(await(on("n1").accounts().get("ada")).orElseThrow().value()).isEqualTo(10);
  }

  @Test
  void voters_move_to_a_zone_that_has_none() {
    simulation.network().zone("east", NodeId.of("n1"), NodeId.of("n2"));
    simulation.network().zone("west", NodeId.of("n3"));
    simulation.network().zone("north", NodeId.of("n4"));
    startAndWrite();
    add("n4");
    simulation.run(MINUTE);

    node("n1").kill();
    node("n2").kill();
    simulation.run(Duration.ofSeconds(5));

    assertServes("n3");
  }

  @Test
  void the_leader_s_metrics_show_a_dead_member() throws IOException {
    startAndWrite();
    String leader = on("n1").cluster().topics().node().status().leader().orElseThrow().value();
    assertThat(scrape(leader)).contains("raft_silent_members{group=\"quorate-topics\"} 0");

    node(leader.equals("n1") ? "n2" : "n1").kill();
    await(on(leader).cluster().topics().publish("orders", Message.of("one")));

    assertThat(scrape(leader))
        .contains("raft_silent_members{group=\"quorate-topics\"} 1")
        .containsPattern("raft_member_lag\\{group=\"quorate-topics\"} [1-9]");
  }

  /** The second of two readings, since each shows the measurement that the last one began. */
  private String scrape(String node) throws IOException {
    StringBuilder text = new StringBuilder();
    for (int reading = 0; reading < 2; reading++) {
      simulation.run(Duration.ofSeconds(15));
      text.setLength(0);
      ((MetricsRegistry) node(node).environment().metrics()).writePrometheus(text);
    }
    return text.toString();
  }

  @Test
  void pages_show_readiness_and_reports_without_a_quorum() {
    startAndWrite();
    Admin admin = Admin.of(node("n1").environment());
    assertThat(await(admin.page("/ready")).status()).isEqualTo(200);

    node("n2").kill();
    node("n3").kill();
    on("n1").prices().put("cup", 1L);
    simulation.run(Duration.ofSeconds(10));

    assertThat(await(admin.page("/ready")).status()).isEqualTo(503);
    assertThat(await(admin.page("/cluster")).body())
        .contains("{\"node\":\"n1\",\"state\":\"up\"", "{\"node\":\"n2\",\"state\":\"silent\"")
        .doesNotContain("mug", "ada", "orders");
    assertThat(await(admin.page("/metrics")).body()).contains("raft_leader_known");
    assertThat(await(admin.page("/other")).status()).isEqualTo(404);
  }

  @Test
  void wrong_settings_are_named() {
    assertThatThrownBy(() -> ClusterOptions.of("n4", INITIAL_MEMBERS))
        .hasMessage("node must be one of [n1, n2, n3] or NAME=HOST:PORT, was n4");
    assertThatThrownBy(() -> ClusterOptions.of("n1", "n1=a:1,b:2"))
        .hasMessageContaining("initialMembers must have the form NAME=HOST:PORT, was \"b:2\"");
    assertThatThrownBy(() -> ClusterOptions.of("n1", "n1=a:1,n2=a:1"))
        .hasMessageContaining("different names and addresses");
    assertThat(ClusterOptions.of("n4 = d:7400", " n1=a:1, n2=b:1").environment().self())
        .isEqualTo(NodeId.of("n4"));
  }
}
