package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.Registration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;

/** Connects the training jobs of one node with their embedding tables. Thread-safe. */
public final class JobTableRegistry {
  private final Set<String> opened = new ConcurrentSkipListSet<>();
  private final List<String> standbys = new CopyOnWriteArrayList<>();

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

  /** Records that this node can lead the tables of {@code job} without a master. */
  public Registration addStandby(String job) {
    standbys.add(job);
    return () -> standbys.remove(job);
  }

  boolean hasStandby(String job) {
    return standbys.contains(job);
  }
}
