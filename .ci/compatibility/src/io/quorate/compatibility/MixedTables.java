package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;

/**
 * Parameter tables on nodes of several versions in the simulator: {@code FIRST COUNT VERSION...},
 * as for {@link Mixed}. Nodes are restarted while they train, each time in a version that the seed
 * draws. All rows must be correct, and training must continue. The exit code is 1 if a seed fails.
 */
public final class MixedTables {
  private static final List<NodeId> IDS =
      List.of(NodeId.of(TableNode.MASTER), NodeId.of("n0"), NodeId.of("n1"), NodeId.of("n2"));
  private static final int RESTARTS = 6;

  private MixedTables() {}

  public static void main(String[] arguments) {
    long first = Long.parseLong(arguments[0]);
    long count = Long.parseLong(arguments[1]);
    List<TableNode.Opening> versions =
        Arrays.stream(arguments)
            .skip(2)
            .map(path -> Version.opening(path, "io.quorate.compatibility.OpenedTables"))
            .map(TableNode.Opening.class::cast)
            .toList();
    long steps = 0;
    for (long seed = first; seed < first + count; seed++) {
      try (Simulation simulation = Simulation.seeded(seed)) {
        steps += play(simulation, versions);
      } catch (RuntimeException | AssertionError e) {
        System.out.println("BROKEN seed " + seed + ": " + e);
        e.printStackTrace(System.out);
        System.exit(1);
      }
    }
    System.out.println(count + " seeds, " + steps + " steps");
    System.exit(0);
  }

  /** Returns the steps that the rows contain at the end. */
  private static long play(Simulation simulation, List<TableNode.Opening> versions) {
    RandomGenerator random = simulation.random("versions");
    AtomicLong term = new AtomicLong();
    List<SimNode<TableNode>> nodes =
        IDS.stream()
            .map(id ->
                simulation.node(
                    id,
                    environment -> {
                      connect(environment);
                      var version = versions.get(random.nextInt(versions.size()));
                      return Version.startOn(simulation.node(id), version)
                          .open(environment, term.incrementAndGet());
                    }))
            .toList();
    long step = 0;
    for (int restart = 0; restart < RESTARTS; restart++) {
      step = awaitMore(simulation, nodes, step);
      restart(nodes.get(random.nextInt(nodes.size())), random.nextBoolean());
    }
    return awaitMore(simulation, nodes, step);
  }

  /** Waits until all workers' nodes read correct rows that contain more than {@code step} steps. */
  private static long awaitMore(Simulation simulation, List<SimNode<TableNode>> nodes, long step) {
    for (int attempt = 0; attempt < 5; attempt++) {
      for (int wait = 0; wait < 100; wait++) {
        simulation.run(Duration.ofMillis(100));
        long found = Long.MAX_VALUE;
        for (SimNode<TableNode> worker : nodes.subList(1, nodes.size())) {
          found = Math.min(found, check(simulation, worker.service()));
        }
        if (found > step) {
          return found;
        }
      }
      // A job that has lost all copies of a row continues from its newest checkpoint, with a new
      // master and new workers.
      nodes.forEach(node -> restart(node, true));
    }
    throw new AssertionError("no new rows after step " + step);
  }

  private static long check(Simulation simulation, TableNode node) {
    CompletableFuture<Long> checked = node.check();
    for (int wait = 0; wait < 300 && !checked.isDone(); wait++) {
      simulation.run(Duration.ofMillis(100));
    }
    try {
      // Lookups of 8c4e70f may never complete.
      return checked.getNow(0L);
    } catch (CompletionException e) {
      if (e.getCause() instanceof RefusedException) {
        return 0; // before the first checkpoint, or while rows are moving
      }
      throw e;
    }
  }

  private static void restart(SimNode<TableNode> node, boolean abruptly) {
    if (abruptly) {
      node.kill();
    } else {
      node.stop();
    }
    node.restart();
  }

  private static void connect(Environment environment) {
    IDS.stream()
        .filter(id -> !id.equals(environment.self()))
        .forEach(id -> environment.transport().setPeer(id, SimNode.addressOf(id)));
  }
}
