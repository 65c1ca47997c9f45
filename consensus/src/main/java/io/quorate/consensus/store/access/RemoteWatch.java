package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.RaftClient;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.client.GroupClient;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreQueryCodec;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Queries the members of a store for changes, one page after another. A member answers when there
 * are some. A member at which too many watchers of this process wait already is polled instead.
 */
final class RemoteWatch implements Registration {
  /** The interval of queries to a member that is busy with other keys. */
  private static final long PAUSE_NANOS = 20_000_000;

  /** The interval of queries to a member at which too many watchers wait. */
  private static final long CROWDED_PAUSE_NANOS = 1_000_000_000;

  /** A member answers earlier, even if there are no changes. */
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final GroupClient<StoreCommand, StoreResult> client;
  private final LongPollRouter pollRouter;
  private final KeyFilter filter;
  private final StoreAccess.PageReader reader;
  private final Scope scope;

  /** Calls the reader. */
  private final Executor executor;

  /** Owned by the single query in progress, as is {@link #atLeast}. */
  private long next;

  private long atLeast;

  /** The identity of the log to which {@link #next} belongs; -1 if unknown. */
  private long logId = -1;

  /** The latest query; null before the first. */
  private volatile CompletableFuture<byte[]> query;

  private volatile boolean closed;

  RemoteWatch(
      GroupClient<StoreCommand, StoreResult> client,
      LongPollRouter pollRouter,
      KeyFilter filter,
      StoreAccess.PageReader reader,
      Executor executor) {
    this.client = client;
    this.pollRouter = pollRouter;
    this.filter = filter;
    this.reader = reader;
    this.executor = executor;
    Environment environment = client.router().environment();
    this.scope = new Scope(environment.eventLoop(StoreService.LOOP), environment.clock(), "watch");
  }

  RemoteWatch begin(long fromIndex) {
    next = fromIndex;
    ask();
    return this;
  }

  @Override
  public void close() {
    closed = true;
    CompletableFuture<byte[]> last = query;
    if (last != null) {
      last.cancel(false);
    }
  }

  private void ask() {
    if (closed) {
      return;
    }
    NodeId host = pollRouter.host();
    boolean crowded = pollRouter.isCrowded();
    // Until the first answer names the log, a new log would not be noticed.
    boolean atOnce = crowded || logId < 0;
    ByteWriter header = StoreService.header(StoreService.CHANGES, pollRouter.group());
    CompletableFuture<byte[]> asked =
        pollRouter.watch(
            StoreQueryCodec.watch(header, logId, next, filter),
            atOnce ? StoreService.AT_ONCE : TIMEOUT);
    query = asked;
    if (closed) {
      asked.cancel(false);
    }
    asked.whenCompleteAsync(
        (bytes, error) -> {
          if (error == null) {
            ByteReader in = new ByteReader(bytes);
            logId = in.varint();
            told(StoreQueryCodec.readChanges(in), host, crowded, atOnce);
          } else if (FailureInspector.cause(error) instanceof RefusedException) {
            poll();
          } else {
            later();
          }
        },
        executor);
  }

  /** Runs where users' listeners may block. */
  private void told(StoreQueryCodec.Changes page, NodeId host, boolean crowded, boolean atOnce) {
    reader.page(page.gap(), page.changes(), () -> closed);
    next = page.next();
    if (!page.changes().isEmpty() || page.more() || atOnce && !crowded) {
      ask();
    } else if (crowded) {
      later(CROWDED_PAUSE_NANOS);
    } else {
      // A member that has unknowingly lost its connection to the others would never report a
      // change.
      pollRouter.leave(host);
      ask();
    }
  }

  /** As {@link #ask}, for members that answer at once, with or without changes. */
  private void poll() {
    client
        .ask(StoreQueryCodec.changes(next, filter), Read.atLeast(atLeast))
        .thenAcceptAsync(this::polled, executor)
        .whenComplete((done, error) -> {
          if (error != null
              && (FinalFailureClassifier.isFinal(error)
                  || FinalFailureClassifier.isDenied(error))) {
            reader.failed(FailureInspector.cause(error));
          } else if (error != null) {
            later();
          }
        });
  }

  private void polled(RaftClient.Answer answer) {
    StoreQueryCodec.Changes page = StoreQueryCodec.readChanges(answer.bytes());
    reader.page(page.gap(), page.changes(), () -> closed);
    next = page.next();
    if (!page.more()) {
      atLeast = answer.index() + 1;
    }
    if (page.changes().isEmpty() && !page.more()) {
      later();
    } else {
      ask();
    }
  }

  private void later() {
    later(PAUSE_NANOS);
  }

  private void later(long delayNanos) {
    scope.later(delayNanos, this::ask);
  }
}
