package io.quorate.consensus.raft;

import io.quorate.consensus.StormyGroup;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Misbehaviour;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * Runs one seed of a group whose users' code fails at random, in addition to the usual faults. The
 * state machine throws, returns null, is slow and fails on single replicas; a codec cannot encode
 * some results; listeners and dependents of futures throw and wait. Each command must be applied at
 * most once, and its caller must get the correct outcome. In the end all replicas must be equal,
 * and work.
 */
final class UnrulyCampaign {
  private static final Duration STORM = Duration.ofSeconds(6);
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final List<String> KINDS = List.of("plain", "throw", "null", "slow", "mute");

  private record Service(Raft raft, RaftNode<String, String, Unruly> node) {}

  /** The outcome reported to the caller of a command. */
  private enum Told {
    APPLIED,
    REFUSED,
    UNKNOWN
  }

  private final StormyGroup<Service> group;
  private final Simulation simulation;
  private final RandomGenerator random;
  private final List<NodeId> ids;
  private final Map<String, Told> told = new TreeMap<>();
  private final Set<String> pending = new HashSet<>();
  private final Misbehaviour misbehaviour;
  private int commands;

  /** Results with this prefix cannot be encoded. */
  private static final Codec<String> RESULTS =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, String value) {
          if (value.startsWith("mute")) {
            throw new IllegalStateException("no words for " + value);
          }
          STRING.write(out, value);
        }

        @Override
        public String read(ByteReader in) {
          return STRING.read(in);
        }
      };

  private UnrulyCampaign(long seed) {
    group = new StormyGroup<>(seed, Service::node);
    simulation = group.simulation();
    random = group.random();
    misbehaviour = new Misbehaviour(simulation, "listeners", 0.2);
    ids = IntStream.range(0, 3).mapToObj(i -> NodeId.of("n" + i)).toList();
    RaftOptions options =
        RaftOptions.defaults()
            .withOperationTimeout(Duration.ofSeconds(2))
            .withSnapshotLogBytes(random.nextBoolean() ? 1_000 : 1 << 20);
    // Only one machine fails on its own: a group with failures on a majority cannot continue.
    int prone = random.nextInt(6);
    for (int i = 0; i < ids.size(); i++) {
      int accidents = i == prone ? 60 : 0;
      group.add(ids.get(i), environment -> open(environment, options, accidents));
    }
  }

  /** Runs the seed; a failure names it. */
  static int run(long seed) {
    UnrulyCampaign campaign = new UnrulyCampaign(seed);
    try (campaign.group) {
      return campaign.play();
    } catch (Throwable e) {
      throw new AssertionError("seed " + seed + " (UnrulyCampaign.run(" + seed + ")): " + e, e);
    }
  }

  private Service open(Environment environment, RaftOptions options, int accidents) {
    SimCluster.connect(environment, ids);
    Raft raft = Raft.open(environment, options);
    RaftNode<String, String, Unruly> node =
        raft.group("unruly")
            .members(ids)
            .open(
                new Unruly(environment, () -> group.isStorming() ? accidents : 0),
                Codec.STRING,
                RESULTS);
    node.listen(status -> {
      throw new LinkageError("a listener's own mistake");
    });
    // Throws exceptions and errors, and blocks for seconds.
    node.listen(misbehaviour.consumer(status -> {}));
    // A caller that waited here would wait for ever.
    node.listen(status -> node.submit("plain from a listener " + commands++).join());
    group.watchLeaders(environment.self(), node);
    return new Service(raft, node);
  }

  private int play() {
    for (int i = 0; i < 6; i++) {
      int node = i % ids.size();
      simulation.at(Duration.ofMillis(random.nextInt(100)), () -> next(node));
    }
    group.storm(Duration.ofMillis(500), 50, 500, this::disturb);
    simulation.run(STORM);
    group.heal();
    misbehaviour.end();
    // A failed replica is restarted by its operator.
    simulation.run(Duration.ofSeconds(8));
    List<String> applied = settle();
    check(applied);
    group.checkNothingWasViolated();
    return told.size();
  }

  private void disturb(SimNode<Service> node, SimNode<Service> other) {
    int dice = random.nextInt(12);
    switch (dice) {
      case 0 -> node.crash();
      case 1 -> node.kill();
      case 2 -> simulation.network().heal();
      default -> group.strike(dice - 3, node, other);
    }
  }

  private void next(int node) {
    if (!group.isStorming()) {
      return;
    }
    simulation.at(Duration.ofMillis(1 + random.nextInt(60)), () -> next(node));
    if (!group.nodes().get(node).isRunning()) {
      return;
    }
    String command = KINDS.get(random.nextInt(KINDS.size())) + " " + commands++;
    pending.add(command);
    CompletableFuture<String> done = group.nodes().get(node).service().node().submit(command);
    done.whenComplete((result, error) -> ended(command, result, error));
    done.thenRun(misbehaviour.runnable(() -> {}));
  }

  private void ended(String command, String result, Throwable error) {
    if (!pending.remove(command)) {
      group.violated(command + " has ended twice");
    }
    Throwable cause = error instanceof CompletionException ? error.getCause() : error;
    boolean failing = command.startsWith("throw");
    if (cause instanceof CommandFailedException) {
      told.put(command, Told.APPLIED);
      if (!failing) {
        group.violated(command + " failed: " + cause);
      }
    } else if (cause != null) {
      told.put(command, group.mayHaveTakenEffect(cause) ? Told.UNKNOWN : Told.REFUSED);
    } else {
      told.put(command, Told.APPLIED);
      String expected = command.startsWith("null") ? null : command;
      if (failing || !Objects.equals(result, expected)) {
        group.violated(command + " has the result " + result);
      }
    }
  }

  /** Checks that each node works again and all have the same state; returns that state. */
  private List<String> settle() {
    for (SimNode<Service> node : group.nodes()) {
      boolean[] done = new boolean[1];
      attempt(node, done);
      simulation.runUntil(() -> done[0], TIMEOUT);
    }
    List<String> first = read(group.nodes().get(0));
    for (SimNode<Service> node : group.nodes()) {
      List<String> applied = read(node);
      if (!applied.equals(first)) {
        throw new AssertionError(
            node.id()
                + " has applied "
                + applied.size()
                + " commands in another way than "
                + group.nodes().get(0).id()
                + ", "
                + first.size());
      }
    }
    return first;
  }

  private void attempt(SimNode<Service> node, boolean[] done) {
    if (!done[0]) {
      node.service().node().submit("after " + commands++).thenRun(() -> done[0] = true);
      simulation.at(Duration.ofSeconds(3), () -> attempt(node, done));
    }
  }

  private List<String> read(SimNode<Service> node) {
    return simulation.await(
        node.service().node().read(Unruly::applied, Read.LINEARIZABLE), TIMEOUT);
  }

  private void check(List<String> applied) {
    Set<String> once = new HashSet<>();
    for (String command : applied) {
      if (!once.add(command)) {
        throw new AssertionError(command + " was applied twice");
      }
    }
    told.forEach((command, outcome) -> {
      if (outcome == Told.APPLIED && !once.contains(command)) {
        throw new AssertionError(command + " was acknowledged and is lost");
      }
      if (outcome == Told.REFUSED && once.contains(command)) {
        throw new AssertionError(command + " was refused and is applied all the same");
      }
    });
  }
}
