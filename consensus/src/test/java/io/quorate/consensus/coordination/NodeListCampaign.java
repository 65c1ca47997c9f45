package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.StormyGroup;
import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * Runs one seed in which an operator adds, removes and replaces five nodes under random faults.
 * Afterwards all components must use the list, with their voters and all acknowledged writes, even
 * if one voter dies for good and is replaced.
 */
final class NodeListCampaign implements AutoCloseable {
  private static final Duration STORM = Duration.ofSeconds(25);
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final List<NodeId> IDS =
      IntStream.range(0, 5).mapToObj(i -> NodeId.of("n" + i)).toList();
  private static final List<NodeId> INITIAL_MEMBERS = IDS.subList(0, 3);

  private record Service(Coordination shared, ConsistentStore<String, String> events) {}

  private final StormyGroup<Service> group;
  private final Simulation simulation;
  private final RandomGenerator random;
  private final NodeList list;
  private final List<String> acknowledged = new ArrayList<>();

  /** The nodes of the last call of a user's component. */
  private SortedSet<NodeId> used = new TreeSet<>();

  /**
   * After the storm, the component fails once for each change. These nodes have had their failure.
   */
  private SortedSet<NodeId> refused = new TreeSet<>();

  private NodeListCampaign(long seed) {
    group = new StormyGroup<>(seed, service -> service.shared().node());
    simulation = group.simulation();
    random = group.random();
    IDS.forEach(id -> group.add(id, this::open));
    list =
        simulation
            .node(NodeId.of("operator"), environment -> Coordination.remote(environment, IDS))
            .service()
            .nodes();
  }

  /** Runs the seed; a failure names it. */
  static void run(long seed) {
    try (NodeListCampaign campaign = new NodeListCampaign(seed)) {
      campaign.play();
    } catch (RuntimeException | AssertionError e) {
      throw new AssertionError("seed " + seed + ": " + e, e);
    }
  }

  private Service open(Environment environment) {
    List<NodeId> members =
        INITIAL_MEMBERS.contains(environment.self()) ? INITIAL_MEMBERS : List.of();
    Raft raft = Raft.open(environment);
    Coordination shared = Coordination.open(raft, members);
    ConsistentStore<String, String> events =
        ConsistentStore.open(raft, "events", members, Codec.STRING, Codec.STRING);
    shared.nodes().follow("user", this::use);
    shared.nodes().follow("events", 3, events.node());
    return new Service(shared, events);
  }

  private CompletableFuture<Void> use(SortedSet<NodeId> nodes) {
    if (group.isStorming() ? random.nextInt(4) == 0 : !nodes.equals(refused)) {
      refused = nodes;
      return CompletableFuture.failedFuture(new IllegalStateException("busy"));
    }
    used = nodes;
    return CompletableFuture.completedFuture(null);
  }

  private void play() {
    simulation.every(Duration.ofMillis(2_500), this::change);
    simulation.every(Duration.ofMillis(200), this::write);
    simulation.every(Duration.ofSeconds(1), this::supervise);
    group.storm(Duration.ofSeconds(1), 300, 2_000, this::disturb);
    simulation.run(STORM);
    group.heal();
    // Calls of the storm have ended by then.
    simulation.run(Duration.ofSeconds(15));

    await(list.add(await(list.current()).first(), TIMEOUT));
    check();

    IDS.forEach(id -> await(list.add(id, TIMEOUT)));
    await(list.remove(IDS.get(4), TIMEOUT));
    check();

    NodeId dead = service(IDS.get(0)).events().node().status().configuration().voters().first();
    simulation.node(dead).crash();
    await(list.replace(dead, IDS.get(4), TIMEOUT));
    assertThat(await(list.current())).as("listed nodes").hasSize(4).doesNotContain(dead);
    check();
  }

  private void check() {
    // Missing voters are added by then.
    simulation.run(Duration.ofSeconds(20));
    SortedSet<NodeId> listed = await(list.current());
    assertThat(used).as("nodes of the user's component").isEqualTo(listed);
    for (NodeId id : listed) {
      Service service = service(id);
      for (RaftNode<?, ?, ?> each : List.of(service.shared().node(), service.events().node())) {
        Configuration members = each.status().configuration();
        assertThat(members.members()).as("members on " + id).isEqualTo(listed);
        int most = each == service.shared().node() && listed.size() == 5 ? 5 : 3;
        assertThat(members.voters()).as("voters on " + id).hasSize(Math.min(most, listed.size()));
      }
    }
    ConsistentStore<String, String> events = service(listed.last()).events();
    acknowledged.forEach(key -> assertThat(await(events.get(key))).as(key).isPresent());
    group.checkNothingWasViolated();
  }

  private Service service(NodeId id) {
    return group.nodes().get(IDS.indexOf(id)).service();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, TIMEOUT.multipliedBy(2));
  }

  private NodeId any() {
    return IDS.get(random.nextInt(IDS.size()));
  }

  private void change() {
    if (!group.isStorming()) {
      return;
    }
    NodeId node = any();
    NodeId other = any();
    Duration timeout = Duration.ofSeconds(5);
    CompletableFuture<Void> changed =
        switch (random.nextInt(3)) {
          case 0 -> list.remove(node, timeout);
          case 1 -> list.add(node, timeout);
          default ->
              node.equals(other) ? list.add(node, timeout) : list.replace(node, other, timeout);
        };
    changed.whenComplete((done, failure) -> {
      if (failure != null) {
        group.mayHaveTakenEffect(failure);
      }
    });
  }

  private void write() {
    NodeId id = any();
    if (group.isStorming() && simulation.node(id).isRunning()) {
      String key = "key " + simulation.nowNanos();
      service(id).events().put(key, "value").thenRun(() -> acknowledged.add(key));
    }
  }

  /** Restarts a process whose second group had to stop. */
  private void supervise() {
    for (SimNode<Service> node : group.nodes()) {
      if (node.isRunning() && node.service().events().node().failure().isPresent()) {
        node.crash();
        node.restart();
      }
    }
  }

  private void disturb(SimNode<Service> node, SimNode<Service> other) {
    int dice = random.nextInt(15);
    if (dice < 2) {
      node.crash();
    } else if (dice < 6) {
      simulation.network().heal();
    } else {
      group.strike(dice - 6, node, other);
    }
  }

  @Override
  public void close() {
    group.close();
  }
}
