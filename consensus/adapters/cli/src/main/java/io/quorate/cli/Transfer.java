package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.status.Part;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** The stream of one backup or restore on a node. Closing it cancels what is left. */
final class Transfer implements AutoCloseable {
  /** A store may repair itself before its first chunk. The transport notices a dead node. */
  private static final Duration PATIENCE = Duration.ofHours(6);

  private final Session session;
  private final Part part;
  private final Report id;
  private boolean ended;

  Transfer(Session session, Part part, Report id) {
    this.session = session;
    this.part = part;
    this.id = id;
  }

  Part part() {
    return part;
  }

  /** Completes with the next {@code chunk}, or with the number of {@code items} at the end. */
  CompletableFuture<Report> read() {
    return session.begin(part, "read", id, PATIENCE);
  }

  void write(byte[] chunk) {
    session.await(session.begin(part, "write", id.with("chunk", chunk), PATIENCE));
  }

  /** Ends a restore; returns the number of items. */
  long finish() {
    long items = session.await(session.begin(part, "finish", id, PATIENCE)).number("items");
    ended = true;
    return items;
  }

  /** Keeps the node from cancelling a transfer that has to wait for its turn. */
  void touch() {
    if (!ended) {
      session.act(part, "touch", id);
    }
  }

  /** Notes that a backup has been read to its end. */
  void markEnded() {
    ended = true;
  }

  @Override
  public void close() {
    if (!ended) {
      ended = true;
      // A node that does not hear this ends the transfer after two minutes.
      session.awaitFor(session.begin(part, "cancel", id, Session.TIMEOUT), Duration.ofSeconds(1));
    }
  }
}
