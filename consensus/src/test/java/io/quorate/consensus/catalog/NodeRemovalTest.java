package io.quorate.consensus.catalog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.MissedHandoffException;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Role;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** Removes nodes from a coordination whose catalog entries and receipts the test writes. */
class NodeRemovalTest extends SimCluster<Coordination> {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final ComponentId USERS = new ComponentId("quorum", "users");

  private final List<NodeId> ids = numbered(0, 5);
  private Coordination shared;
  private CatalogStore catalog;

  NodeRemovalTest() {
    super(Simulation.of(SimulationOptions.seeded(1).withBuggify(false)), LIMIT);
  }

  private void start(int count) {
    List<NodeId> initialMembers = ids.subList(0, count);
    startAll(initialMembers, own -> Coordination.open(Raft.open(own), initialMembers));
    shared = nodes.get(0).service();
    catalog = new CatalogStore(shared.all());
    await(shared.nodes().add(ids.get(0), LIMIT));
    if (shared.node().status().role() != Role.LEADER) {
      await(shared.node().transferLeadership(ids.get(0)));
    }
  }

  private void declare(ComponentId id, Spec.Data data, Phase phase, List<NodeId> holders) {
    Catalog.Entry entry = new Catalog.Entry(1, Spec.of(data), phase, new TreeSet<>(holders));
    await(catalog.update(id, (stored, begun) -> Optional.of(entry)));
  }

  private SortedSet<NodeId> members() {
    return shared.node().status().configuration().members();
  }

  /** Each caller checks only its own node, so only the leader sees the sum of the losses. */
  private CompletableFuture<Void> removeTwoDeadNodesAtOnce(List<NodeId> holders) {
    start(5);
    declare(USERS, Spec.Data.LOCAL, Phase.ACTIVE, holders);
    nodes.subList(3, 5).forEach(SimNode::crash);
    return FutureCombinators.all(
        ids.subList(3, 5).stream().map(id -> shared.nodes().remove(id, TIMEOUT)).toList());
  }

  @Test
  void the_leader_holds_removals_that_cost_a_closed_store_its_majority_until_that_is_accepted() {
    CompletableFuture<Void> removed = removeTwoDeadNodesAtOnce(ids.subList(2, 5));

    assertThatThrownBy(() -> await(removed))
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasMessageContaining("quorum/users is closed, and would lose its majority");
    assertThat(await(shared.nodes().current())).containsExactlyElementsOf(ids.subList(0, 3));
    assertThat(members()).containsAnyElementsOf(ids.subList(3, 5));

    await(catalog.acceptLoss(USERS, ids.subList(3, 5)));
    await(shared.nodes().set(ids.subList(0, 3), LIMIT));
    assertThat(members()).containsExactlyElementsOf(ids.subList(0, 3));
  }

  @Test
  void the_leader_completes_removals_that_leave_a_closed_store_its_majority() {
    await(removeTwoDeadNodesAtOnce(ids.subList(1, 4)));

    assertThat(members()).containsExactlyElementsOf(ids.subList(0, 3));
  }

  /** Removes n1, and records that it has not handed off {@code lost}. */
  private void removeWithLosses(ComponentId... lost) {
    start(2);
    await(shared.nodes().remove(ids.get(1), LIMIT));
    for (ComponentId id : lost) {
      await(catalog.record(new RemovalReceipt(ids.get(1), id, Optional.of("disk error"))));
    }
  }

  @Test
  void a_missed_handoff_is_reported_unless_the_store_is_dropped_or_the_node_is_no_holder() {
    ComponentId dropped = new ComponentId("quorum", "dropped");
    ComponentId elsewhere = new ComponentId("quorum", "elsewhere");
    ComponentId undeclared = new ComponentId("quorum", "undeclared");
    removeWithLosses(USERS, dropped, elsewhere, undeclared);
    declare(USERS, Spec.Data.LOCAL, Phase.ACTIVE, ids.subList(0, 2));
    declare(dropped, Spec.Data.LOCAL, Phase.DROPPING, ids.subList(0, 2));
    declare(elsewhere, Spec.Data.LOCAL, Phase.ACTIVE, ids.subList(0, 1));

    assertThatThrownBy(() -> await(shared.nodes().remove(ids.get(1), LIMIT)))
        .cause()
        .isInstanceOfSatisfying(
            MissedHandoffException.class,
            missed -> assertThat(missed.components()).containsExactly(undeclared, USERS));
  }

  @Test
  void a_missed_handoff_fails_an_operators_request_unless_the_request_asks_for_receipts() {
    removeWithLosses(USERS);
    declare(USERS, Spec.Data.LOCAL, Phase.ACTIVE, ids.subList(0, 2));
    Admin admin = Admin.of(nodes.get(0).environment());
    Report request =
        Report.of("kind", "list")
            .with("name", shared.node().group())
            .with("node", "n1")
            .with("millis", TIMEOUT.toMillis());
    String loss = "n1 has not handed off quorum/users (disk error)";

    assertThatThrownBy(() -> await(admin.ask(ids.get(0), "remove", request, LIMIT)))
        .hasMessageContaining(loss);
    Report answer = await(admin.ask(ids.get(0), "remove", request.with("receipts", true), LIMIT));
    assertThat(answer.text("missed")).startsWith(loss);
  }

  @Test
  void a_leaving_node_that_needs_the_group_for_its_handoff_rejoins_it_after_30_seconds() {
    start(3);
    declare(USERS, Spec.Data.NONE, Phase.ACTIVE, List.of());
    NodeId leaving = ids.get(2);
    AtomicBoolean stranded = new AtomicBoolean();
    shared
        .nodes()
        .follow(
            "handoff",
            listed ->
                stranded.get() && members().contains(leaving)
                    ? CompletableFuture.allOf()
                    : CompletableFuture.failedFuture(new RefusedException("no handoff yet")));
    CompletableFuture<Void> removed = shared.nodes().remove(leaving, LIMIT);
    simulation.run(Duration.ofSeconds(3));
    // A former leader leaves this state behind if it has treated the node as dead.
    await(shared.node().setMembers(ids.subList(0, 2), List.of(), LIMIT));
    stranded.set(true);

    simulation.run(Duration.ofSeconds(28));
    assertThat(removed).isNotDone();
    assertThat(members()).doesNotContain(leaving);

    simulation.await(removed, Duration.ofSeconds(10));
    assertThat(members()).containsExactlyElementsOf(ids.subList(0, 2));
  }

  @Test
  void a_removal_that_the_group_of_the_list_refuses_names_that_group() {
    start(3);
    nodes.get(1).crash();

    assertThatThrownBy(() -> await(shared.nodes().remove(ids.get(2), TIMEOUT)))
        .hasMessageContaining("component coordination: the voters [n0, n1] would have no majority");
    assertThat(members()).contains(ids.get(2));
  }
}
