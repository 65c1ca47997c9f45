package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.Registration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.LongFunction;

/** Connects the training jobs of one node with their embedding tables. Thread-safe. */
public final class JobTableRegistry {
  private final Set<String> opened = new ConcurrentSkipListSet<>();
  private final Map<String, LongFunction<CompletableFuture<?>>> standbys =
      new ConcurrentSkipListMap<>();

  private JobTableRegistry() {}

  public static JobTableRegistry of(Environment environment) {
    return environment.shared(JobTableRegistry.class, JobTableRegistry::new);
  }

  /** The election whose winner may lead {@code job} and its tables. */
  public static String electionOf(String job) {
    return "training." + job;
  }

  void addJob(String job) {
    opened.add(job);
  }

  /** Returns whether this process has ever opened {@code job}. */
  public boolean wasOpened(String job) {
    return opened.contains(job);
  }

  /**
   * Records that this node can lead the tables of {@code job} without a master.
   *
   * @param served waits for a limited time until the rows of a step can be read
   */
  public Registration addStandby(String job, LongFunction<CompletableFuture<?>> served) {
    standbys.put(job, served);
    return () -> standbys.remove(job, served);
  }

  /** Waits for the rows of {@code step}. Never fails, since the tables report their own outages. */
  CompletableFuture<Void> awaitRows(String job, long step) {
    return standbys
        .getOrDefault(job, any -> CompletableFuture.allOf())
        .apply(step)
        .handle((served, outage) -> null);
  }

  boolean hasStandby(String job) {
    return standbys.containsKey(job);
  }
}
