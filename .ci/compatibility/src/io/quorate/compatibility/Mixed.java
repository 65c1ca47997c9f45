package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.sim.History;
import io.quorate.core.sim.Register;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.random.RandomGenerator;

/**
 * Released and new replicas together in the simulator: {@code FIRST COUNT VERSION...}, the seeds
 * and the class path of consensus and replication for each version. A node draws its version at
 * every start. Histories must be linearizable, and in the end every node must work, whatever
 * versions run. The exit code is 1 if a seed fails.
 */
public final class Mixed {
  private static final List<NodeId> IDS =
      List.of(NodeId.of("n0"), NodeId.of("n1"), NodeId.of("n2"));
  private static final List<String> STORES = List.of("strong", "quorum");
  private static final Duration STORM = Duration.ofSeconds(6);
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  /** Longer than any operation takes that is answered at all. */
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private static final int KEYS = 4;

  private final Simulation simulation;
  private final RandomGenerator random;
  private final History<Register.Input, Register.Output> history;
  private final List<Stores.Opening> versions;
  private final List<SimNode<Stores>> nodes = new ArrayList<>();
  private boolean storming = true;
  private int values;

  private Mixed(long seed, List<Stores.Opening> versions) {
    this.versions = versions;
    simulation = Simulation.seeded(seed);
    random = simulation.random("mixed");
    history = History.in(simulation);
    IDS.forEach(id -> nodes.add(simulation.node(id, this::open)));
  }

  public static void main(String[] arguments) throws Exception {
    long first = Long.parseLong(arguments[0]);
    long count = Long.parseLong(arguments[1]);
    List<Stores.Opening> versions = Arrays.stream(arguments).skip(2).map(Mixed::load).toList();
    int answers = 0;
    for (long seed = first; seed < first + count; seed++) {
      Mixed mixed = new Mixed(seed, versions);
      try {
        mixed.play();
      } catch (RuntimeException | AssertionError e) {
        System.out.println("BROKEN seed " + seed + ": " + e);
        e.printStackTrace(System.out);
        System.exit(1);
      }
      answers += mixed.history.returnedCount();
      mixed.simulation.close();
    }
    System.out.println(count + " seeds, " + answers + " answers");
    System.exit(0);
  }

  private static Stores.Opening load(String classPath) {
    return (Stores.Opening) Version.opening(classPath, OpenedStores.class.getName());
  }

  private Stores open(Environment environment) {
    IDS.stream()
        .filter(id -> !id.equals(environment.self()))
        .forEach(id -> environment.transport().setPeer(id, SimNode.addressOf(id)));
    Stores.Opening version = versions.get(random.nextInt(versions.size()));
    return Version.startOn(simulation.node(environment.self()), version).open(environment, IDS);
  }

  private void play() {
    for (int client = 0; client < 5; client++) {
      String name = "client-" + client;
      simulation.at(Duration.ofMillis(random.nextInt(100)), () -> next(name));
    }
    simulation.at(Duration.ofMillis(400), this::disturb);
    simulation.run(STORM);
    storming = false;
    simulation.network().heal();
    // The first node can only work with another one, and the storm may have left two down.
    nodes.forEach(SimNode::resume);
    nodes.forEach(SimNode::restart);
    for (int round = 0; round < 4; round++) {
      for (SimNode<Stores> node : nodes) {
        node.resume();
        node.restart();
        work(node);
      }
      // The stopped node may restart with the other version.
      nodes.get(random.nextInt(nodes.size())).stop();
    }
    history.check(Register.model());
  }

  private void disturb() {
    if (!storming) {
      return;
    }
    SimNode<Stores> node = nodes.get(random.nextInt(nodes.size()));
    switch (random.nextInt(6)) {
      case 0 -> node.crash();
      case 1 -> node.kill();
      case 2 -> node.stop();
      case 3 -> node.pause(Duration.ofMillis(50 + random.nextInt(800)));
      case 4 -> simulation.network().isolate(node.id());
      default -> simulation.network().heal();
    }
    if (node.isRunning() && random.nextBoolean()) {
      node.service().snapshot();
    }
    nodes.stream().filter(down -> random.nextInt(3) > 0).forEach(SimNode::restart);
    simulation.at(Duration.ofMillis(50 + random.nextInt(500)), this::disturb);
  }

  /** Runs one operation at a time for each client, which continues after a time-out. */
  private void next(String client) {
    if (!storming) {
      return;
    }
    List<SimNode<Stores>> running = nodes.stream().filter(SimNode::isRunning).toList();
    CompletableFuture<?> ended = new CompletableFuture<>();
    if (running.isEmpty()) {
      ended.complete(null);
    } else {
      operate(client, running.get(random.nextInt(running.size())), "k" + random.nextInt(KEYS))
          .whenComplete((done, failure) -> ended.complete(null));
    }
    Duration pause = Duration.ofMillis(5 + random.nextInt(40));
    ended.thenRun(() -> simulation.at(pause, () -> next(client)));
    simulation.at(TIMEOUT, () -> ended.complete(null));
  }

  /** Waits until both stores of a node answer. */
  private void work(SimNode<Stores> node) {
    for (String store : STORES) {
      for (int key = 0; key < KEYS; key++) {
        boolean[] done = new boolean[1];
        attempt(node, store, "k" + key, done);
        simulation.runUntil(() -> done[0], PATIENCE);
      }
    }
    node.service()
        .failure()
        .ifPresent(reason -> {
          throw new AssertionError(node.id() + " has stopped: " + reason);
        });
  }

  private void attempt(SimNode<Stores> node, String store, String key, boolean[] done) {
    read("reader", node, store, key)
        .whenComplete((value, failure) -> {
          done[0] |= failure == null;
          if (!done[0]) {
            simulation.at(Duration.ofMillis(100), () -> attempt(node, store, key, done));
          }
        });
  }

  private CompletableFuture<?> operate(String client, SimNode<Stores> node, String key) {
    String store = STORES.get(random.nextInt(STORES.size()));
    int die = random.nextInt(5);
    if (die < 2) {
      return read(client, node, store, key);
    }
    Optional<String> value = die == 4 ? Optional.empty() : Optional.of("v" + values++);
    var call = history.invoke(client, new Register.Write(store + "/" + key, value));
    return node.service()
        .put(store, key, value)
        .whenComplete((done, failure) -> end(call, Register.Output.done(), failure));
  }

  private CompletableFuture<Optional<String>> read(
      String client, SimNode<Stores> node, String store, String key) {
    var call = history.invoke(client, new Register.Read(store + "/" + key));
    return node.service()
        .get(store, key)
        .whenComplete((value, failure) ->
            end(call, failure == null ? Register.Output.found(value) : null, failure));
  }

  private static void end(
      History<Register.Input, Register.Output>.Call call,
      Register.Output output,
      Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    if (failure == null) {
      call.returned(output);
    } else if (cause instanceof OperationException known && !known.mayHaveTakenEffect()) {
      call.hadNoEffect();
    } else {
      call.unknown();
    }
  }
}
