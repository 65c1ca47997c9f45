package io.quorate.examples.jobs;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.examples.cli.Arguments;
import io.quorate.examples.cli.JarVersionProvider;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Runs short jobs, long ones and some that kill their worker, on three nodes that crash, in
 * simulated time. Equal seeds print equal tables.
 */
@Command(
    name = "jobs",
    description = "A queue of short, long and poison jobs on nodes that crash.",
    mixinStandardHelpOptions = true,
    versionProvider = JarVersionProvider.class)
public final class JobsProgram implements Callable<Integer> {
  private static final List<NodeId> NODES =
      List.of(NodeId.of("n1"), NodeId.of("n2"), NodeId.of("n3"));

  /** One in this many jobs is long, and one kills its worker. */
  private static final int LONG = 20;

  private static final int DEADLY = 100;
  private static final Duration LIMIT = Duration.ofHours(24);
  private static final Duration DOWN = Duration.ofSeconds(5);

  @Spec private CommandSpec spec;

  @Option(
      names = "--jobs",
      paramLabel = "N",
      defaultValue = "300",
      description = "Number of jobs, 1 to 10000 (default ${DEFAULT-VALUE}).")
  private int jobs;

  @Option(
      names = "--crashes",
      paramLabel = "N",
      defaultValue = "20",
      description = "Number of node crashes, 0 to 1000 (default ${DEFAULT-VALUE}).")
  private int crashes;

  @Option(
      names = "--seed",
      paramLabel = "N",
      defaultValue = "1",
      description = "Random seed (default ${DEFAULT-VALUE}).")
  private long seed;

  /** The number of times that each job was started, and completed. */
  private final SortedMap<String, Integer> begun = new TreeMap<>();

  private final SortedMap<String, Integer> done = new TreeMap<>();
  private final SortedSet<String> givenUp = new TreeSet<>();

  @Override
  public Integer call() {
    Arguments.require(spec, "--jobs", jobs, 1, 10_000);
    Arguments.require(spec, "--crashes", crashes, 0, 1_000);
    begun.clear();
    done.clear();
    givenUp.clear();
    try (Simulation simulation = Simulation.seeded(seed)) {
      List<SimNode<MessageBus>> nodes = new ArrayList<>();
      for (NodeId id : NODES) {
        nodes.add(simulation.node(id, environment -> start(simulation, environment)));
      }
      publish(simulation, nodes);
      crashNow(simulation, nodes, simulation.random("crashes"), crashes);
      simulation.runUntil(() -> lost() == 0, LIMIT);
      Duration time = Duration.ofNanos(simulation.nowNanos());
      // Waits, since errors might appear later.
      simulation.run(Duration.ofMinutes(20));
      return report(time);
    }
  }

  private MessageBus start(Simulation simulation, Environment environment) {
    String initialMembers =
        NODES.stream().map(id -> id + "=" + SimNode.addressOf(id)).collect(Collectors.joining(","));
    Cluster cluster =
        Cluster.open(environment, ClusterOptions.of(environment.self().value(), initialMembers));
    MessageBus bus =
        Worker.start(cluster, (job, finished) -> work(simulation, environment, job, finished));
    readGivenUp(environment, bus);
    return bus;
  }

  private void readGivenUp(Environment environment, MessageBus bus) {
    SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    bus.subscribe(Worker.GIVEN_UP, all, letter -> givenUp.add(letter.message().text()))
        .whenComplete((subscription, failure) -> {
          if (failure != null) {
            environment
                .eventLoop("audit")
                .schedule(DOWN.toNanos(), () -> readGivenUp(environment, bus));
          }
        });
  }

  /** Simulates a real worker: the work takes time, and the worker may die before its end. */
  private void work(Simulation simulation, Environment environment, String job, Runnable finished) {
    begun.merge(job, 1, Integer::sum);
    if (job.startsWith("deadly")) {
      crash(simulation, simulation.node(environment.self()));
      return;
    }
    Duration time = job.startsWith("long") ? Duration.ofMinutes(2) : Duration.ofMillis(50);
    environment
        .eventLoop("work")
        .schedule(
            time.toNanos(),
            () -> {
              done.merge(job, 1, Integer::sum);
              finished.run();
            });
  }

  private static void crash(Simulation simulation, SimNode<?> node) {
    if (node.isRunning()) {
      node.crash();
      simulation.at(DOWN, node::restart);
    }
  }

  private static void crashNow(
      Simulation simulation, List<? extends SimNode<?>> nodes, RandomGenerator chance, int left) {
    if (left > 0) {
      simulation.at(
          Duration.ofMinutes(2 + chance.nextInt(10)),
          () -> {
            crash(simulation, nodes.get(chance.nextInt(nodes.size())));
            crashNow(simulation, nodes, chance, left - 1);
          });
    }
  }

  private void publish(Simulation simulation, List<SimNode<MessageBus>> nodes) {
    for (int i = 0; i < jobs; i++) {
      boolean takesLong = i % LONG == LONG / 2 + 1;
      String kind = i % DEADLY == DEADLY / 2 ? "deadly" : takesLong ? "long" : "short";
      publish(simulation, nodes, kind + " " + i);
    }
  }

  /** Publishes on any running node, and repeats until one has acknowledged the job. */
  private void publish(Simulation simulation, List<SimNode<MessageBus>> nodes, String job) {
    simulation.runUntil(() -> nodes.stream().anyMatch(SimNode::isRunning), LIMIT);
    SimNode<MessageBus> node = nodes.stream().filter(SimNode::isRunning).findFirst().orElseThrow();
    CompletableFuture<Receipt> stored =
        node.service().publish(Worker.JOBS, Message.of(job).withKey(job));
    simulation.runUntil(stored::isDone, LIMIT);
    if (stored.isCompletedExceptionally()) {
      publish(simulation, nodes, job);
    }
  }

  /** The number of jobs that were neither completed nor moved to the dead-letter topic. */
  private long lost() {
    long both = givenUp.stream().filter(done::containsKey).count();
    return jobs - done.size() - givenUp.size() + both;
  }

  private int report(Duration time) {
    PrintWriter out = spec.commandLine().getOut();
    long lost = lost();
    row(out, "jobs published", jobs);
    row(out, "done", done.size());
    row(out, "restarted after their node crashed", again(begun) - again(done));
    row(out, "done twice, since the first result was lost", again(done));
    row(out, "abandoned: each killed five workers", givenUp.size());
    row(out, "lost", lost);
    out.printf(Locale.ROOT, "%nDuration: %,d minutes%n", time.toMinutes());
    return lost == 0 && givenUp.stream().allMatch(job -> job.startsWith("deadly")) ? 0 : 1;
  }

  private static long again(SortedMap<String, Integer> times) {
    return times.values().stream().mapToLong(each -> each - 1).sum();
  }

  private static void row(PrintWriter out, String what, long count) {
    out.printf(Locale.ROOT, "%-52s %,6d%n", what, count);
  }
}
