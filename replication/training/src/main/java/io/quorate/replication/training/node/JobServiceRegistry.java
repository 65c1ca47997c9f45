package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.transport.Handler;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.TrainingMessage;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * The services of one node by which masters and workers exchange messages. Each job has one. A
 * master or worker that starts right after the previous one was closed waits until the service is
 * free. Thread-safe.
 */
final class JobServiceRegistry {
  private final Environment environment;

  /** For each service whose user was closed, completes once the service is free. */
  private final Map<String, CompletableFuture<Void>> leaving = new TreeMap<>();

  private JobServiceRegistry(Environment environment) {
    this.environment = environment;
  }

  static JobServiceRegistry of(Environment environment) {
    return environment.shared(JobServiceRegistry.class, () -> new JobServiceRegistry(environment));
  }

  /**
   * Opens the service of a job; on {@code loop} if its user was closed, but has not left yet.
   *
   * @throws IllegalStateException if the service is in use
   */
  CompletableFuture<PeerChannel> open(TrainingOptions options, EventLoop loop, Handler handler) {
    String service = TrainingMessage.service(options);
    CompletableFuture<Void> free;
    synchronized (this) {
      free = leaving.getOrDefault(service, CompletableFuture.completedFuture(null));
    }
    return free.isDone()
        ? CompletableFuture.completedFuture(open(service, loop, handler))
        : free.thenApplyAsync(left -> open(service, loop, handler), loop);
  }

  private PeerChannel open(String service, EventLoop loop, Handler handler) {
    try {
      return PeerChannel.open(environment, service, loop, handler);
    } catch (IllegalStateException e) {
      throw new IllegalStateException(
          "node "
              + environment.self()
              + " has another master or worker of this job, or has closed: "
              + e.getMessage(),
          e);
    }
  }

  /**
   * Announces that the user of a job's service was closed.
   *
   * @return to be completed by that user once the service is free
   */
  synchronized CompletableFuture<Void> leave(TrainingOptions options) {
    String service = TrainingMessage.service(options);
    CompletableFuture<Void> free = new CompletableFuture<>();
    leaving.put(service, free);
    free.whenComplete((left, failure) -> {
      synchronized (this) {
        leaving.remove(service, free);
      }
    });
    return free;
  }
}
