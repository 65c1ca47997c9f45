package io.quorate.consensus.coordination;

import io.quorate.consensus.store.lease.LeaseHandoffWait;
import io.quorate.core.Environment;
import io.quorate.core.admin.Report;
import io.quorate.core.future.FutureCombinators;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** The daily jobs of one {@link Coordination} that are open or still running. Thread-safe. */
final class OpenJobs {
  private final Environment environment;

  /** Guarded by itself. */
  private final Set<DailyJob> jobs = new LinkedHashSet<>();

  OpenJobs(Environment environment) {
    this.environment = environment;
  }

  /** Starts {@code job}, and keeps it until it has stopped. */
  DailyJob begin(DailyJob job) {
    synchronized (jobs) {
      jobs.add(job);
    }
    job.stopped()
        .whenComplete((done, failure) -> {
          synchronized (jobs) {
            jobs.remove(job);
          }
        });
    return job.begin();
  }

  /** Returns whether the calling thread may block until all runs have ended. */
  boolean mayWait() {
    return present().stream().allMatch(DailyJob::mayWait);
  }

  /** Stops all jobs; see {@link DailyJob#stop}. */
  CompletableFuture<Void> stop() {
    return FutureCombinators.each(present(), DailyJob::stop);
  }

  /** As {@link #stop}, without waiting for a run that makes this call. */
  CompletableFuture<Void> drain() {
    List<CompletableFuture<Void>> others = new ArrayList<>();
    for (DailyJob job : present()) {
      CompletableFuture<Void> stopped = job.stop();
      if (!job.isCalledByRun()) {
        others.add(stopped);
      }
    }
    return FutureCombinators.all(others);
  }

  /** As {@link #stop}, within the short time that a closing environment can spare. */
  CompletableFuture<Void> stopBriefly() {
    CompletableFuture<Void> stopped = stop();
    return stopped.isDone()
        ? stopped
        : LeaseHandoffWait.limit(environment, stopped)
            .thenRun(() -> present().forEach(DailyJob::abandon));
  }

  /** The name of each job, and its last run on this node. */
  List<Report> report() {
    return present().stream().map(DailyJob::report).toList();
  }

  private List<DailyJob> present() {
    synchronized (jobs) {
      return List.copyOf(jobs);
    }
  }
}
