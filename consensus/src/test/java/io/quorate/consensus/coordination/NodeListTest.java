package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.catalog.NodeListReconciler;
import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class NodeListTest extends SimCluster<NodeListTest.Service> {
  private static final Duration LIMIT = Duration.ofMinutes(3);

  /** The components of one process: two Raft groups, and two that tests control. */
  record Service(Coordination shared, ConsistentStore<String, String> events) {}

  private final List<NodeId> ids = numbered(0, 6);

  /** The nodes of the last component, as each call sets them. */
  private final List<SortedSet<NodeId>> calls = new ArrayList<>();

  private boolean failing;

  private NodeList.Component firstComponent = now -> CompletableFuture.completedFuture(null);
  private boolean followsEvents = true;
  private int initialMembers = 3;

  NodeListTest() {
    super(Simulation.seeded(3), LIMIT);
  }

  private Service open(Environment environment) {
    List<NodeId> first = ids.subList(0, initialMembers);
    List<NodeId> members = first.contains(environment.self()) ? first : List.of();
    Raft raft = Raft.open(environment);
    Coordination shared = Coordination.open(raft, members);
    ConsistentStore<String, String> events =
        ConsistentStore.open(raft, "events", members, Codec.STRING, Codec.STRING);
    shared.nodes().follow("first", now -> firstComponent.use(now));
    if (followsEvents) {
      shared.nodes().follow("events", 3, events.node());
    }
    shared.nodes().follow("recorded", this::use);
    return new Service(shared, events);
  }

  private CompletableFuture<Void> use(SortedSet<NodeId> now) {
    calls.add(now);
    return failing
        ? CompletableFuture.failedFuture(new IllegalStateException("no room on n4"))
        : CompletableFuture.completedFuture(null);
  }

  private void start(int count) {
    for (int i = nodes.size(); i < count; i++) {
      start(ids.get(i), this::open);
    }
  }

  private NodeList list(int node) {
    return nodes.get(node).service().shared().nodes();
  }

  private SortedSet<NodeId> voters(int node) {
    return nodes.get(node).service().shared().node().status().configuration().voters();
  }

  private int leader() {
    return IntStream.range(0, 3)
        .filter(i -> nodes.get(i).service().shared().node().status().role() == Role.LEADER)
        .findFirst()
        .orElseThrow();
  }

  @Test
  void one_call_adds_a_node_to_all_components() {
    start(4);
    List<SortedSet<NodeId>> heard = new ArrayList<>();
    list(1).listen(heard::add);
    assertThat(await(list(0).current())).containsExactlyElementsOf(ids.subList(0, 3));

    await(list(1).add(ids.get(3), LIMIT));

    assertThat(calls.get(calls.size() - 1)).containsExactlyElementsOf(ids.subList(0, 4));
    assertThat(heard.get(heard.size() - 1)).hasSize(4);
    assertThat(voters(0)).hasSize(3);
    // The new node does not vote, but uses all stores.
    await(nodes.get(3).service().events().put("key", "value"));
    assertThat(await(nodes.get(3).service().shared().lock("l").acquire(LIMIT))).isPresent();
    assertThat(await(nodes.get(0).service().events().get("key"))).isPresent();
  }

  @Test
  void one_call_sets_several_nodes_even_on_a_node_that_leaves() {
    start(5);
    List<NodeId> wanted = ids.subList(2, 5);

    await(list(0).set(wanted, LIMIT));

    assertThat(calls.get(calls.size() - 1)).containsExactlyElementsOf(wanted);
    simulation.run(Duration.ofSeconds(1));
    assertThat(voters(4)).containsExactlyElementsOf(wanted);
    assertThatThrownBy(() -> list(4).set(List.of(), LIMIT)).hasMessage("nodes must not be empty");
  }

  @Test
  void a_dead_node_whose_removal_is_half_done_is_not_added_again_with_a_new_node() {
    start(5);
    await(list(0).add(ids.get(3), LIMIT));
    firstComponent = now -> CompletableFuture.failedFuture(new IllegalStateException("busy"));
    CompletableFuture<Void> removed = list(0).remove(ids.get(3), LIMIT);
    simulation.run(Duration.ofSeconds(5));
    assertThat(calls.get(calls.size() - 1)).doesNotContain(ids.get(3));
    nodes.get(3).kill();
    CompletableFuture<Void> added = list(0).add(ids.get(4), LIMIT);
    simulation.run(Duration.ofSeconds(5));
    calls.clear();

    firstComponent = now -> CompletableFuture.completedFuture(null);
    await(CompletableFuture.allOf(removed, added));

    assertThat(calls).isNotEmpty().noneMatch(now -> now.contains(ids.get(3)));
  }

  @Test
  void a_leader_that_is_outside_another_group_lets_a_member_change_that_group() {
    start(4);
    await(list(0).current());
    simulation.run(Duration.ofSeconds(5));
    int outside = leader();
    int other = (outside + 1) % 3;
    List<NodeId> rest = List.of(ids.get(other), ids.get((outside + 2) % 3));
    await(nodes.get(other).service().events().node().setMembers(rest, List.of(), LIMIT));
    simulation.run(Duration.ofSeconds(5));

    await(list(other).add(ids.get(3), LIMIT));

    assertThat(nodes.get(other).service().events().node().status().configuration().members())
        .containsExactlyElementsOf(ids.subList(0, 4));
  }

  @Test
  void a_removal_that_a_component_cannot_finish_is_undone_by_adding_the_node() {
    start(3);
    await(list(0).add(ids.get(0), LIMIT));
    firstComponent =
        now -> now.size() < 3 ? new CompletableFuture<>() : CompletableFuture.completedFuture(null);
    int leaving = (leader() + 1) % 3;
    assertThatThrownBy(() -> await(list(leader()).remove(ids.get(leaving), Duration.ofSeconds(9))))
        .hasMessageContaining("has not finished");

    await(list(leader()).add(ids.get(leaving), LIMIT));

    assertThat(calls.get(calls.size() - 1)).hasSize(3);
  }

  @Test
  void a_list_in_an_existing_store_changes_the_group_of_that_store() {
    List<ConsistentStore<String, String>> stores = new ArrayList<>();
    List<NodeList> lists = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      List<NodeId> members = i < 3 ? ids.subList(0, 3) : List.of();
      Raft raft = Raft.open(simulation.environment(ids.get(i)));
      stores.add(ConsistentStore.open(raft, "own", members, Codec.STRING, Codec.STRING));
      lists.add(NodeList.open(stores.get(i), NodeList.ALL));
    }
    await(stores.get(0).put("key", "value"));

    await(lists.get(0).add(ids.get(3), LIMIT));
    assertThat(stores.get(0).node().status().configuration().voters()).hasSize(4);
    await(lists.get(0).remove(ids.get(0), LIMIT));

    assertThat(await(stores.get(3).get("key"))).isPresent();
    assertThat(stores.get(3).node().status().configuration().voters())
        .containsExactlyElementsOf(ids.subList(1, 4));
  }

  @Test
  void listeners_hear_the_first_nodes_before_anybody_changes_them() {
    start(4);
    List<SortedSet<NodeId>> heard = new ArrayList<>();
    List<SortedSet<NodeId>> heardByNewNode = new ArrayList<>();

    list(1).listen(heard::add);
    list(3).listen(heardByNewNode::add);
    simulation.run(Duration.ofSeconds(30));

    assertThat(heard).containsExactly(new TreeSet<>(ids.subList(0, 3)));
    await(list(1).add(ids.get(3), LIMIT));
    simulation.run(Duration.ofSeconds(10));
    assertThat(heardByNewNode.get(heardByNewNode.size() - 1)).hasSize(4);
  }

  @Test
  void a_new_listener_hears_no_list_from_before_the_present_one() {
    start(4);
    await(list(1).add(ids.get(3), LIMIT));
    simulation.run(Duration.ofSeconds(10));
    List<SortedSet<NodeId>> heard = new ArrayList<>();

    list(1).listen(heard::add);
    list(3).listen(heard::add);
    simulation.run(Duration.ofSeconds(10));

    assertThat(heard).hasSize(2).containsOnly(new TreeSet<>(ids.subList(0, 4)));
  }

  @Test
  void a_group_of_five_voters_has_five_again_after_a_node_has_left() {
    initialMembers = 5;
    start(6);

    await(list(0).remove(ids.get(4), LIMIT));
    await(list(0).add(ids.get(5), LIMIT));

    assertThat(voters(0)).hasSize(5).contains(ids.get(5));
  }

  @Test
  void a_program_outside_replaces_all_nodes_one_after_another() {
    start(6);
    SimNode<Coordination> outside =
        simulation.node(
            NodeId.of("outside"),
            environment -> Coordination.remote(environment, ids.subList(0, 3)));
    await(nodes.get(0).service().events().put("key", "value"));

    for (int i = 0; i < 3; i++) {
      await(outside.service().nodes().replace(ids.get(i), ids.get(i + 3), LIMIT));
      nodes.get(i).stop();
    }

    assertThat(await(outside.service().nodes().current()))
        .containsExactlyElementsOf(ids.subList(3, 6));
    assertThat(await(nodes.get(4).service().events().get("key"))).isPresent();
  }

  @Test
  void a_node_that_does_not_run_is_not_added() {
    start(3);

    assertThatThrownBy(() -> await(list(0).add(ids.get(3), Duration.ofSeconds(20))))
        .hasRootCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("node n3 has not opened its coordination within PT20S")
        .hasMessageContaining("so the nodes have not changed");

    assertThat(await(list(0).current())).hasSize(3);
    CompletableFuture<Void> early = list(0).add(ids.get(3), LIMIT);
    simulation.run(Duration.ofSeconds(10));
    start(4);
    await(early);
    assertThat(await(list(3).current())).hasSize(4);
  }

  @Test
  void a_dead_node_is_replaced_and_blocks_nothing() {
    start(5);
    await(list(0).add(ids.get(3), LIMIT));
    nodes.get(1).crash();

    await(list(0).replace(ids.get(1), ids.get(4), LIMIT));

    assertThat(voters(0)).hasSize(3).doesNotContain(ids.get(1));
    nodes.get(2).crash();
    await(list(0).remove(ids.get(2), LIMIT));
    assertThat(voters(0)).hasSize(3).doesNotContain(ids.get(2));
    await(nodes.get(3).service().events().put("key", "value"));
  }

  @Test
  void a_replaced_node_stays_until_all_components_use_its_successor() {
    start(4);
    await(list(0).current());
    simulation.run(Duration.ofSeconds(5));
    calls.clear();

    await(list(0).replace(ids.get(1), ids.get(3), LIMIT));

    assertThat(calls.get(0)).containsExactlyElementsOf(ids.subList(0, 4));
    assertThat(calls.get(calls.size() - 1)).containsExactly(ids.get(0), ids.get(2), ids.get(3));
  }

  @Test
  void a_removed_node_can_return() {
    start(3);
    await(nodes.get(0).service().events().put("key", "value"));
    await(list(0).remove(ids.get(2), LIMIT));
    assertThat(voters(0)).hasSize(2);
    nodes.get(2).crash();
    nodes.get(2).restart();

    await(list(0).add(ids.get(2), LIMIT));

    assertThat(voters(0)).hasSize(3);
    nodes.get(0).crash();
    await(nodes.get(2).service().events().put("key", "other"));
  }

  @Test
  void a_new_leader_completes_the_change() {
    start(4);
    failing = true;
    CompletableFuture<Void> added = list(0).add(ids.get(3), Duration.ofMinutes(1));
    simulation.run(Duration.ofSeconds(10));
    assertThat(added).isNotDone();
    int leader = leader();

    failing = false;
    nodes.get(leader).crash();

    int other = (leader + 1) % 3;
    await(list(other).add(ids.get(3), LIMIT));
    assertThat(await(list(other).current())).hasSize(4);
    nodes.get(leader).restart();
  }

  @Test
  void a_change_that_cannot_end_names_the_component_and_the_reason() {
    start(4);
    failing = true;

    assertThatThrownBy(() -> await(list(0).add(ids.get(3), Duration.ofSeconds(20))))
        .hasMessageContaining("the components do not use the new nodes within PT20S")
        .hasMessageContaining("component recorded: no room on n4");

    failing = false;
    await(list(2).add(ids.get(3), LIMIT));
    assertThatThrownBy(() -> list(0).follow("events", 2, nodes.get(0).service().events().node()))
        .hasMessage("voters must be an odd number, was 2");
  }

  @Test
  void a_system_grows_from_one_node_to_three_voters() {
    SortedSet<NodeId> two = new TreeSet<>(ids.subList(0, 2));
    start(5);
    await(list(0).remove(ids.get(0), LIMIT));
    await(list(1).remove(ids.get(2), LIMIT));
    assertThat(voters(1)).containsExactly(ids.get(1));
    assertThatThrownBy(() -> await(list(1).remove(ids.get(1), LIMIT)))
        .hasMessageContaining("the last node cannot be removed");

    await(list(1).add(ids.get(0), LIMIT));
    assertThat(await(list(1).current())).isEqualTo(two);
    await(list(1).add(ids.get(3), LIMIT));
    await(list(1).add(ids.get(4), LIMIT));

    assertThat(voters(1)).hasSize(3);
  }

  @Test
  void a_node_that_never_finishes_joining_blocks_no_other() {
    firstComponent =
        now ->
            now.contains(ids.get(3))
                ? new CompletableFuture<>()
                : CompletableFuture.completedFuture(null);
    start(5);

    assertThatThrownBy(() -> await(list(0).add(ids.get(3), Duration.ofSeconds(10))))
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasMessageContaining("component first: has not finished");

    await(list(0).replace(ids.get(3), ids.get(4), LIMIT));
    assertThat(calls.get(calls.size() - 1)).contains(ids.get(4)).doesNotContain(ids.get(3));
  }

  @Test
  void a_component_that_throws_is_named() {
    firstComponent =
        now -> {
          throw new IllegalStateException("not open");
        };
    start(4);

    assertThatThrownBy(() -> await(list(0).add(ids.get(3), Duration.ofSeconds(5))))
        .hasMessageContaining("component first: not open");
  }

  @Test
  void only_a_node_that_runs_becomes_a_voter() {
    start(5);
    await(list(0).add(ids.get(3), LIMIT));
    await(list(0).add(ids.get(4), LIMIT));
    nodes.get(2).crash();
    nodes.get(3).crash();

    await(list(0).remove(ids.get(2), LIMIT));

    assertThat(voters(0)).containsExactly(ids.get(0), ids.get(1), ids.get(4));
  }

  @Test
  void a_system_that_has_grown_to_five_nodes_survives_two_failures_at_once() {
    start(5);
    await(list(0).add(ids.get(3), LIMIT));
    await(list(0).add(ids.get(4), LIMIT));

    nodes.get(0).crash();
    nodes.get(1).crash();
    simulation.run(Duration.ofSeconds(5));

    assertThat(await(nodes.get(2).service().shared().lock("l").acquire(LIMIT))).isPresent();
  }

  @Test
  void a_running_learner_replaces_a_voter_that_stays_down_in_every_group() {
    start(4);
    await(list(0).add(ids.get(3), LIMIT));

    nodes.get(0).crash();
    simulation.run(Duration.ofSeconds(40));
    assertThat(voters(1)).containsExactlyElementsOf(ids.subList(0, 3));
    simulation.run(Duration.ofMinutes(1));

    assertThat(voters(1)).containsExactlyElementsOf(ids.subList(1, 4));
    nodes.get(1).crash();
    simulation.run(Duration.ofSeconds(5));
    await(nodes.get(2).service().events().put("key", "value"));
    assertThat(await(list(2).current())).hasSize(4);
  }

  @Test
  void a_voter_that_stays_down_keeps_its_vote_while_no_learner_runs() {
    start(4);
    await(list(0).add(ids.get(3), LIMIT));

    nodes.get(0).crash();
    nodes.get(3).crash();
    simulation.run(Duration.ofMinutes(2));

    assertThat(voters(1)).containsExactlyElementsOf(ids.subList(0, 3));
  }

  @Test
  void a_missing_voter_is_added_when_a_node_runs_again() {
    start(4);
    await(list(0).add(ids.get(3), LIMIT));
    nodes.get(3).crash();
    await(list(0).remove(ids.get(2), LIMIT));
    assertThat(voters(0)).hasSize(2);

    nodes.get(3).restart();

    simulation.runUntil(() -> voters(0).size() == 3, Duration.ofSeconds(30));
  }

  @Test
  void a_replacement_is_complete_when_its_slow_successor_votes() {
    start(4);
    await(list(0).current());
    nodes.get(3).disk().stall(Duration.ofSeconds(50));

    await(list(0).replace(ids.get(2), ids.get(3), LIMIT));

    assertThat(voters(0)).containsExactly(ids.get(0), ids.get(1), ids.get(3));
  }

  @Test
  void a_removal_waits_while_the_remaining_voters_would_have_no_majority() {
    start(3);
    await(list(0).current());
    nodes.get(1).crash();

    assertThatThrownBy(() -> await(list(0).remove(ids.get(2), Duration.ofSeconds(20))))
        .hasMessageContaining("the voters [n0, n1] would have no majority, since [n1] do not");

    await(nodes.get(0).service().events().put("key", "value"));
    await(list(0).remove(ids.get(1), LIMIT));
    assertThat(voters(0)).containsExactly(ids.get(0));
  }

  @Test
  void a_component_that_is_registered_after_a_change_and_not_on_the_leader_catches_up() {
    followsEvents = false;
    start(4);
    await(list(0).add(ids.get(3), LIMIT));
    int leader = leader();
    int other = (leader + 1) % 3;

    list(other).follow("events", 3, nodes.get(other).service().events().node());

    await(list(other).add(ids.get(3), LIMIT));
    await(nodes.get(3).service().events().put("key", "value"));
  }

  @Test
  void a_replacement_with_a_wrong_name_changes_nothing() {
    start(4);

    assertThatThrownBy(() -> list(0).replace(ids.get(2), ids.get(2), LIMIT))
        .hasMessage("successor must differ from node, was n2");
    assertThatThrownBy(() -> await(list(0).replace(NodeId.of("m2"), ids.get(3), LIMIT)))
        .hasRootCauseMessage("node m2 cannot be replaced, the listed nodes are [n0, n1, n2]");

    assertThat(await(list(0).current())).containsExactlyElementsOf(ids.subList(0, 3));
  }

  @Test
  void a_caller_that_is_cut_off_waits_for_as_long_as_its_patience_lasts() {
    start(4);
    failing = true;
    await(list(0).current());
    int caller = (leader() + 1) % 3;
    CompletableFuture<Void> added = list(caller).add(ids.get(3), LIMIT);
    simulation.run(Duration.ofSeconds(3));

    simulation.network().isolate(ids.get(caller));
    simulation.run(Duration.ofSeconds(15));
    simulation.network().heal();
    failing = false;

    await(added);
  }

  @Test
  void the_removal_of_the_leader_continues_after_a_failure() {
    start(4);
    await(list(0).add(ids.get(3), LIMIT));
    AtomicBoolean failed = new AtomicBoolean();
    firstComponent =
        now ->
            failed.getAndSet(true)
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.failedFuture(new IllegalStateException("busy"));
    NodeId leader = ids.get(leader());

    await(list(3).remove(leader, LIMIT));

    assertThat(voters(3)).hasSize(3).doesNotContain(leader);
  }

  @Test
  void a_learner_a_follower_and_the_only_voter_remove_themselves() {
    start(5);
    await(list(0).add(ids.get(3), LIMIT));
    int last = leader();

    for (int node : List.of(3, (last + 1) % 3, (last + 2) % 3)) {
      await(list(node).remove(ids.get(node), LIMIT));
    }
    await(list(last).replace(ids.get(last), ids.get(4), LIMIT));

    assertThat(voters(4)).containsExactly(ids.get(4));
  }

  @Test
  void a_former_leader_does_not_bring_back_an_older_list() {
    start(5);
    await(list(0).add(ids.get(0), LIMIT));
    CompletableFuture<Void> slow = new CompletableFuture<>();
    AtomicBoolean called = new AtomicBoolean();
    firstComponent = now -> called.getAndSet(true) ? CompletableFuture.completedFuture(null) : slow;
    int former = leader();
    NodeList other = list((former + 1) % 3);
    other.add(ids.get(3), LIMIT);
    simulation.runUntil(called::get, LIMIT);

    simulation.network().isolate(ids.get(former));
    await(other.add(ids.get(4), LIMIT));
    simulation.network().heal();
    calls.clear();
    slow.complete(null);
    simulation.run(Duration.ofSeconds(10));

    assertThat(calls).isEmpty();
  }

  @Test
  void a_list_from_the_backup_of_other_nodes_begins_again() {
    start(3);
    await(list(0).add(ids.get(0), LIMIT));
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    await(nodes.get(0).service().shared().all().backup(backup));
    List<NodeId> others = ids.subList(5, 6);
    Coordination restored =
        simulation.node(ids.get(5), own -> Coordination.open(Raft.open(own), others)).service();

    await(restored.all().restore(new ByteArrayInputStream(backup.toByteArray())));
    simulation.run(Duration.ofSeconds(3));

    assertThat(await(restored.nodes().current())).containsExactlyElementsOf(others);
  }

  @Test
  void a_backup_from_before_a_change_does_not_bring_back_the_older_list() {
    start(5);
    await(list(0).add(ids.get(0), LIMIT));
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    await(nodes.get(0).service().shared().all().backup(backup));
    await(list(0).replace(ids.get(2), ids.get(3), LIMIT));

    ByteArrayInputStream older = new ByteArrayInputStream(backup.toByteArray());
    await(nodes.get(0).service().shared().all().restore(older));
    simulation.run(Duration.ofSeconds(3));
    await(list(0).add(ids.get(4), LIMIT));

    assertThat(calls.get(calls.size() - 1))
        .containsExactly(ids.get(0), ids.get(1), ids.get(3), ids.get(4));
  }

  @Test
  void another_node_completes_a_change_if_a_group_has_stopped_on_the_leader() {
    start(4);
    await(list(0).add(ids.get(0), LIMIT));
    int leader = leader();
    nodes.get(leader).service().events().close();

    await(list((leader + 1) % 3).add(ids.get(3), Duration.ofSeconds(30)));
  }

  @Test
  void a_new_node_adds_itself_from_outside() {
    start(4);

    try (Coordination outside =
        Coordination.remote(nodes.get(3).environment(), ids.subList(0, 3))) {
      await(outside.nodes().add(ids.get(3), LIMIT));
    }

    await(nodes.get(3).service().events().put("key", "value"));
  }

  @Test
  void a_node_is_not_added_after_its_caller_has_cancelled() {
    start(3);
    CompletableFuture<Void> added = list(0).add(ids.get(3), LIMIT);
    simulation.run(Duration.ofSeconds(3));

    added.cancel(false);
    start(4);
    simulation.run(Duration.ofSeconds(5));

    assertThat(await(list(0).current())).hasSize(3);
  }

  @Test
  void a_replacement_fails_if_the_successor_dies_meanwhile() {
    start(4);
    await(list(0).add(ids.get(0), LIMIT));
    firstComponent =
        now -> {
          simulation.at(Duration.ofMillis(1), nodes.get(3)::crash);
          return CompletableFuture.completedFuture(null);
        };

    assertThatThrownBy(() -> await(list(0).replace(ids.get(2), ids.get(3), Duration.ofSeconds(20))))
        .hasMessageContaining("n2 stays until [n3] runs or is removed");
    assertThat(voters(0)).contains(ids.get(2));
  }

  @Test
  void a_component_needs_a_name_and_a_group_needs_a_voter() {
    start(1);
    assertThatIllegalArgumentException()
        .isThrownBy(() -> list(0).follow("", this::use))
        .withMessage("name must not be empty");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> list(0).follow("events", -1, nodes.get(0).service().events().node()))
        .withMessage("voters must be an odd number, was -1");
  }

  @Test
  void a_component_can_stop_following_but_the_group_of_the_list_cannot() {
    initialMembers = 1;
    start(2);
    for (int node = 0; node < 2; node++) {
      list(node).unfollow("recorded");
      list(node).unfollow("");
    }
    await(list(0).add(ids.get(1), LIMIT));

    assertThat(calls).isEmpty();
    assertThat(voters(0)).hasSize(2);
  }

  @Test
  void two_concurrent_changes_both_take_effect() {
    start(3);
    await(list(0).current());
    await(
        CompletableFuture.allOf(
            list(0).remove(ids.get(1), LIMIT), list(0).remove(ids.get(2), LIMIT)));

    assertThat(await(list(0).current())).containsExactly(ids.get(0));
  }

  @Test
  void the_only_voter_stays_while_no_listed_node_runs() {
    initialMembers = 1;
    followsEvents = false;
    start(1);

    assertThatThrownBy(() -> await(list(0).set(List.of(ids.get(1)), Duration.ofMinutes(1))))
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasMessageContaining("n0 stays until [n1] runs");
    assertThat(voters(0)).containsExactly(ids.get(0));
  }

  @Test
  void a_change_is_indeterminate_if_the_list_closes_after_writing_it() {
    initialMembers = 1;
    failing = true;
    start(2);
    CompletableFuture<Void> added = list(0).add(ids.get(1), LIMIT);
    simulation.runUntil(() -> calls.stream().anyMatch(now -> now.size() == 2), LIMIT);
    list(0).close();

    assertThatThrownBy(() -> await(added))
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasMessageContaining("the components do not use the new nodes yet");
  }

  @Test
  void a_list_that_no_leader_creates_is_refused_in_time() {
    initialMembers = 1;
    start(1);
    list(0).close();
    NodeList outside =
        Coordination.remote(simulation.environment(ids.get(1)), ids.subList(0, 1)).nodes();

    assertThatThrownBy(() -> await(outside.current()))
        .hasRootCauseMessage("the leader did not create the node list in time");
  }

  @Test
  void a_node_refuses_a_change_of_an_unknown_component_or_to_other_nodes_than_the_listed_ones() {
    start(3);
    SortedSet<NodeId> listed = await(list(0).current());
    NodeListComponents components =
        new NodeListComponents(
            nodes
                .get(0)
                .service()
                .shared()
                .all()
                .view(Codec.STRING.encode(NodeList.PREFIX), Codec.STRING, NodeListVersion.CODEC));
    components.add("known", CompletableFuture::completedFuture);
    components.add(NodeListReconciler.OWN, CompletableFuture::completedFuture);

    assertThat(await(components.useIfListed("known", listed))).isEqualTo(listed);
    for (CompletableFuture<?> change :
        List.of(
            components.useIfListed("unknown", listed),
            components.useIfListed(NodeListReconciler.OWN, listed),
            components.useIfListed("known", listed.headSet(ids.get(2))),
            components.useIfListed("known", new TreeSet<>(ids)))) {
      assertThatThrownBy(() -> await(change))
          .hasRootCauseMessage("the list or the components have changed");
    }
  }

  /** Begins a change, and returns the unfinished step of its first component. */
  private CompletableFuture<Void> holdFirstStep(Runnable change) {
    await(list(0).add(ids.get(0), LIMIT));
    CompletableFuture<Void> step = new CompletableFuture<>();
    AtomicBoolean called = new AtomicBoolean();
    firstComponent = now -> called.getAndSet(true) ? CompletableFuture.completedFuture(null) : step;
    change.run();
    simulation.runUntil(called::get, LIMIT);
    calls.clear();
    return step;
  }

  @Test
  void a_list_that_closes_during_a_step_changes_no_further_component() {
    start(4);
    CompletableFuture<Void> step = holdFirstStep(() -> list(0).add(ids.get(3), LIMIT));
    list(leader()).close();
    step.complete(null);

    simulation.run(Duration.ofSeconds(5));
    assertThat(calls).isEmpty();
  }

  @Test
  void a_node_that_loses_the_leadership_during_a_step_changes_no_further_component() {
    start(4);
    CompletableFuture<Void> step = holdFirstStep(() -> list(0).add(ids.get(3), LIMIT));
    // The next leader makes no progress, so the stored state stays as it is.
    firstComponent = now -> new CompletableFuture<>();
    await(
        nodes
            .get(leader())
            .service()
            .shared()
            .node()
            .transferLeadership(ids.get((leader() + 1) % 3)));
    step.complete(null);

    simulation.run(Duration.ofSeconds(5));
    assertThat(calls).isEmpty();
  }

  @Test
  void a_step_that_ends_after_its_change_was_undone_does_not_continue_that_change() {
    start(4);
    CompletableFuture<Void> step = holdFirstStep(() -> list(0).add(ids.get(3), LIMIT));
    await(list(0).remove(ids.get(3), LIMIT));
    step.complete(null);

    simulation.run(Duration.ofSeconds(5));
    assertThat(calls).isNotEmpty().noneMatch(now -> now.contains(ids.get(3)));
  }

  @Test
  void a_change_whose_write_gets_no_answer_is_indeterminate() {
    start(3);
    await(list(0).add(ids.get(0), LIMIT));
    nodes.forEach(node -> node.disk().stall(Duration.ofMinutes(1)));
    NodeId follower = ids.get((leader() + 1) % 3);

    assertThatThrownBy(() -> await(list(leader()).remove(follower, Duration.ofSeconds(20))))
        .hasCauseInstanceOf(IndeterminateException.class);
  }

  @Test
  void a_node_that_dies_while_it_is_being_replaced_is_still_replaced() {
    start(4);
    await(list(0).current());
    int leader = leader();
    int old = (leader + 1) % 3;
    firstComponent =
        now -> {
          if (now.size() == 4) {
            simulation.at(Duration.ofMillis(1), nodes.get(old)::crash);
          }
          return CompletableFuture.completedFuture(null);
        };

    await(list(leader).replace(ids.get(old), ids.get(3), LIMIT));
    assertThat(voters(leader)).hasSize(3).contains(ids.get(3)).doesNotContain(ids.get(old));
  }

  @Test
  void a_group_refuses_to_move_to_nodes_of_which_none_runs() {
    start(3);
    await(list(0).current());
    Environment environment = nodes.get(0).environment();
    NodeObserver observer = new NodeObserver(environment, Admin.of(environment));
    NodeList.Component events =
        new RaftGroupComponent(
            nodes.get(0).service().events().node(), listed -> 3, observer, Coordination.GROUP);

    assertThatThrownBy(() -> await(events.use(new TreeSet<>(ids.subList(3, 6)))))
        .hasMessageContaining("none of the listed nodes answers");
  }
}
