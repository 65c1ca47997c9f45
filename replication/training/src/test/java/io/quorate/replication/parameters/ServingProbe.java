package io.quorate.replication.parameters;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * A node that looks rows up while they are trained, and compares each answer with the expected rows
 * of the returned version. Its cache has room for only a few rows.
 */
final class ServingProbe {
  private static final int KEYS = 30;
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private final SimulatedTables job;
  private final SimNode<ParameterReader> node;
  private final RandomGenerator random;
  private final List<String> problems = new ArrayList<>();
  private long newest;
  private int answers;

  ServingProbe(SimulatedTables job) {
    this.job = job;
    this.random = job.sim.random("lookups");
    this.node = job.sim.node(NodeId.of("reader"), this::start);
    job.sim.every(Duration.ofMillis(20), this::look);
  }

  private ParameterReader start(Environment env) {
    job.connect(env);
    ParameterStore store =
        ParameterStore.open(
            env,
            job.training,
            job.options.withMemoryBytes(0),
            () -> Optional.of(SimulatedTables.MASTER));
    return store.reader(
        ReaderOptions.defaults().withCacheBytes(16_000).withPollInterval(Duration.ofMillis(50)));
  }

  private void look() {
    long[] keys = SimulatedTables.keys(random, KEYS);
    long atLeast = newest;
    node.service()
        .lookup(SimulatedTables.COUNTS, keys, TIMEOUT)
        .thenAccept(found -> check(keys, found, atLeast));
  }

  private void check(long[] keys, Lookup found, long atLeast) {
    answers++;
    newest = Math.max(newest, found.step());
    if (found.step() < atLeast) {
      problems.add("version " + found.step() + " was served after " + atLeast);
    }
    int[] uses = SimulatedTables.usesBefore(job.leastDone(found.step()));
    for (int i = 0; i < keys.length; i++) {
      float value = found.values()[2 * i];
      int expected = uses[(int) keys[i]];
      // Without lock step, some later steps may be included, which differ between copies.
      if (job.lockStep() ? value != expected : value < expected) {
        problems.add(
            "key "
                + keys[i]
                + " was served as "
                + value
                + " at version "
                + found.step()
                + ", where it was "
                + expected);
      }
    }
  }

  /** The wrong answers. */
  List<String> problems() {
    return problems;
  }

  int answers() {
    return answers;
  }
}
