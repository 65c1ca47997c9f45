package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.callback.Scope;
import io.quorate.core.status.ReportedComponent;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The stream of one backup or restore on a node. The node keeps it, with the data that it has
 * secured, under a lease that is renewed in the background. Closing the transfer cancels the rest
 * of the stream.
 */
final class BackupTransfer implements AutoCloseable {
  /** A store may repair itself before its first chunk. The transport notices a dead node. */
  static final Duration PATIENCE = Duration.ofHours(6);

  /** A sixth of the lease. */
  private static final long RENEWAL_NANOS = 20_000_000_000L;

  private final ClusterSession session;
  private final ReportedComponent part;
  private final Report id;
  private final Report description;
  private final Scope scope;
  private Optional<CompletableFuture<Report>> prefetched = Optional.empty();
  private volatile boolean ended;

  /** Continues the transfer that {@code part} has begun with {@code answer}. */
  BackupTransfer(ClusterSession session, ReportedComponent part, Report answer) {
    this.session = session;
    this.part = part;
    this.id = Report.of("transfer", answer.number("transfer"));
    this.description = answer.report("description");
    this.scope =
        new Scope(
            session.environment().eventLoop("admin"), session.environment().clock(), "transfer");
    scope.execute(() -> scope.later(RENEWAL_NANOS, this::renew));
  }

  /** A failed renewal is repeated. If the lease has ended, the next read fails. */
  private void renew() {
    if (!ended) {
      scope.then(
          session.begin(part, "touch", id, ClusterSession.TIMEOUT),
          (renewed, failure) -> scope.later(RENEWAL_NANOS, this::renew));
    }
  }

  ReportedComponent part() {
    return part;
  }

  /** See {@link io.quorate.core.admin.Recoverable.Snapshot#description}. */
  Report description() {
    return description;
  }

  /** Completes with the next {@code chunk}, or with the number of {@code items} at the end. */
  CompletableFuture<Report> read() {
    CompletableFuture<Report> next = prefetch();
    prefetched = Optional.empty();
    return next;
  }

  /** Requests the result of the next {@link #read} now. */
  CompletableFuture<Report> prefetch() {
    prefetched = prefetched.or(() -> Optional.of(session.begin(part, "read", id, PATIENCE)));
    return prefetched.get();
  }

  void write(byte[] chunk) {
    session.await(session.begin(part, "write", id.with("chunk", chunk), PATIENCE));
  }

  /** Ends a stream to the node, and returns the result. */
  Report finish() {
    Report result = session.await(session.begin(part, "finish", id, PATIENCE));
    ended = true;
    return result;
  }

  /** Notes that a backup has been read to its end. */
  void markEnded() {
    ended = true;
  }

  @Override
  public void close() {
    if (!ended) {
      ended = true;
      // A node that misses this request ends the transfer after two minutes.
      session.awaitFor(
          session.begin(part, "cancel", id, ClusterSession.TIMEOUT), Duration.ofSeconds(1));
    }
  }
}
