package io.quorate.clients;

import java.net.URI;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The responses of one call's attempts. Closes each that the caller does not receive. Thread-safe.
 */
final class OpenResponseTracker<R> {
  private static final Logger log = LoggerFactory.getLogger(OpenResponseTracker.class);

  private record Entry<R>(R response, AutoCloseable resource, boolean isFailed) {}

  private final Queue<Entry<R>> open = new ConcurrentLinkedQueue<>();
  private final CallPicker<URI> replicas;
  private volatile boolean isOver;

  OpenResponseTracker(CallPicker<URI> replicas) {
    this.replicas = replicas;
  }

  /** Registers a response and returns it, or throws if its status counts as a failure. */
  R add(URI replica, R response, int status, Optional<String> retryAfter, AutoCloseable resource)
      throws FailedResponse {
    open.add(new Entry<>(response, resource, HttpCallRules.isFailure(status)));
    if (isOver) {
      close(entry -> true);
    }
    if (HttpCallRules.isFailure(status)) {
      long pauseNanos = replicas.pauseNanos(HttpCallRules.pauseNanos(retryAfter));
      throw new FailedResponse(replica, status, response, pauseNanos);
    } else if (status >= 400) {
      replicas.rejectedBy(replica);
    }
    return response;
  }

  /** Frees the connections of failed attempts, before the next attempt needs one. */
  void closeFailed() {
    close(Entry::isFailed);
  }

  /**
   * Ends the call, and returns the response for the caller: {@code answer}, or the one behind
   * {@code failure} if that is still open.
   */
  Optional<R> end(R answer, Throwable failure) {
    Object wanted = failure instanceof FailedResponse failed ? failed.response() : answer;
    Optional<R> kept = Optional.empty();
    for (Entry<R> entry : open) {
      if (entry.response() == wanted && open.remove(entry)) {
        kept = Optional.of(entry.response());
      }
    }
    isOver = true;
    close(entry -> true);
    return kept;
  }

  private void close(Predicate<Entry<R>> isUnwanted) {
    for (Entry<R> entry : open) {
      if (isUnwanted.test(entry) && open.remove(entry)) {
        discard(entry.resource());
      }
    }
  }

  /** Closes a response that has no receiver, and logs a failure. */
  static void discard(AutoCloseable response) {
    try {
      response.close();
    } catch (Exception e) {
      log.warn("discarded response not closed", e);
    }
  }
}
