package io.quorate.cli;

import io.quorate.core.MemoryBudget;
import io.quorate.core.admin.Report;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.status.ReportedComponent;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The stream of one backup or restore on a node. The node keeps it, with the data that it has
 * secured, under a lease that is renewed in the background. Closing the transfer cancels the rest
 * of the stream.
 *
 * <p>Several chunks may be in flight, up to the window that the node has stated. Within that bound,
 * the budget of the link decides when each request leaves, so a narrow link carries one chunk at a
 * time. A node that states no window also gets one chunk at a time, since it would not notice a
 * lost chunk.
 */
final class BackupTransfer implements AutoCloseable {
  /** A store may repair itself before its first chunk. The transport notices a dead node. */
  static final Duration TIMEOUT = Duration.ofHours(6);

  /** A sixth of the lease. */
  private static final long RENEWAL_NANOS = 20_000_000_000L;

  /** The largest chunk that a node sends. */
  private static final int READ_BYTES = 512 << 10;

  /** Shorter writes are joined. */
  private static final int WRITE_BYTES = 256 << 10;

  /** Keeps the window within the heap of this command. */
  private static final int PART_OF_BUDGET = 32;

  private final ClusterSession session;
  private final ReportedComponent part;
  private final Report id;
  private final Report description;
  private final Scope scope;
  private final long windowBytes;
  private final ByteArrayOutputStream unsent = new ByteArrayOutputStream();

  /** The reads or writes whose answers have not been taken, oldest first. */
  private final Deque<CompletableFuture<Report>> flying = new ArrayDeque<>();

  private Optional<CompletableFuture<Report>> lastRead = Optional.empty();
  private long fullChunks;

  /** The number of the next read or write. */
  private long sequence;

  private volatile boolean ended;

  /** Continues the transfer that {@code part} has begun with {@code answer}. */
  BackupTransfer(ClusterSession session, ReportedComponent part, Report answer) {
    this.session = session;
    this.part = part;
    this.id = Report.of("transfer", answer.number("transfer"));
    this.description = answer.report("description");
    long ownBytes = MemoryBudget.of(session.environment()).limitBytes() / PART_OF_BUDGET;
    this.windowBytes = answer.has("window") ? Math.min(answer.number("window"), ownBytes) : 0;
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
    // The window grows by one request with each full chunk, so few requests go beyond the end.
    if (lastRead.filter(BackupTransfer::hasFullChunk).isPresent()) {
      fullChunks++;
    }
    while (flying.size() < Math.min(fullChunks + 1, Math.max(1, windowBytes / READ_BYTES))) {
      request("read", id);
    }
    lastRead = Optional.of(flying.remove());
    return lastRead.get();
  }

  private static boolean hasFullChunk(CompletableFuture<Report> read) {
    Report answer = read.exceptionally(seenByItsCaller -> Report.EMPTY).getNow(Report.EMPTY);
    return answer.has("chunk") && answer.bytes("chunk").length == READ_BYTES;
  }

  /** Requests the result of the next {@link #read} now. */
  CompletableFuture<Report> prefetch() {
    if (flying.isEmpty()) {
      request("read", id);
    }
    return flying.element();
  }

  /** Adds to the stream. A failure may show only in a later call, or in {@link #finish}. */
  void write(byte[] bytes, int from, int length) {
    unsent.write(bytes, from, length);
    if (unsent.size() >= WRITE_BYTES) {
      sendUnsent(Math.max(0, windowBytes / unsent.size() - 1));
    }
  }

  /** Sends a chunk once at most {@code earlierChunks} are in flight. */
  private void sendUnsent(long earlierChunks) {
    awaitWrites(earlierChunks);
    request("write", id.with("chunk", unsent.toByteArray()));
    unsent.reset();
  }

  /** The oldest failure has the cause, so the answers are taken in their order. */
  private void awaitWrites(long leftChunks) {
    while (flying.size() > leftChunks) {
      session.await(flying.remove());
    }
  }

  private void request(String action, Report arguments) {
    flying.add(session.begin(part, action, arguments.with("sequence", sequence++), TIMEOUT));
  }

  /** Ends a stream to the node, and returns the result. */
  Report finish() {
    // A small request would overtake the chunks that wait for the link's budget.
    if (unsent.size() > 0) {
      sendUnsent(0);
    }
    awaitWrites(0);
    Report result = session.await(session.begin(part, "finish", id, TIMEOUT));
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
