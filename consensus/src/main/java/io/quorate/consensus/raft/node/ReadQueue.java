package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.apply.PendingQuery;
import io.quorate.consensus.replica.NotMemberException;
import io.quorate.consensus.replica.VersionRange;
import io.quorate.core.EventLoop;
import io.quorate.core.lifecycle.InFlightTable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Queues the reads of this node's application. All linearizable reads that arrive while the loop is
 * busy share one request to the leader. Other reads are served once this node has applied enough
 * entries. Every read ends by its deadline.
 */
public final class ReadQueue {
  /** Readers that the leader confirms together. */
  private record Batch(List<PendingQuery<?, ?>> readers, boolean lease)
      implements EntryApplier.Query {
    @Override
    public void serve() {
      readers.forEach(PendingQuery::serve);
    }

    @Override
    public void refuse(RaftStoppedException why) {
      readers.forEach(reader -> reader.refuse(why));
    }

    boolean isDone() {
      return readers.stream().allMatch(PendingQuery::isDone);
    }
  }

  /** The operations that a batch needs to confirm and serve its reads. Used on the group's loop. */
  interface Asker {
    long nowNanos();

    void ask(long id, boolean lease);

    /**
     * Signals that reads are waiting, so {@link ReadQueue#retry} and {@link ReadQueue#expire} must
     * be called.
     */
    void awake();

    /** Returns whether a leader was heard, or this node led, within {@code bound}. */
    boolean heardWithin(Duration bound);

    /** Returns whether this node leads without a recent confirmation by a majority. */
    boolean leadsInDoubt();

    /** The latest commit index of the leader that is known here. */
    long heardIndex();

    void serve(long index, EntryApplier.Query readers);
  }

  private final Asker asker;
  private final Duration timeout;
  private final InFlightTable<PendingQuery<?, ?>> readers;
  private final Map<Long, Batch> asking = new TreeMap<>();
  private List<Batch> again = new ArrayList<>();
  private long nextId;

  ReadQueue(EventLoop loop, Asker asker, Duration timeout) {
    this.readers =
        new InFlightTable<>(
            loop,
            this::begin,
            () -> close(new RaftStoppedException("the environment is closed", null)));
    this.asker = asker;
    this.timeout = timeout;
  }

  /** Adds a read. Thread-safe. */
  void add(PendingQuery<?, ?> reader) {
    readers.submit(reader);
  }

  /** Returns whether no reader waits for anything. On the loop. */
  boolean isIdle() {
    return readers.isEmpty();
  }

  void ready(long id, long index) {
    Batch batch = asking.remove(id);
    if (batch != null) {
      batch.readers.forEach(reader -> reader.delay = "confirmed, but not applied here");
      asker.serve(index, batch);
    }
  }

  void failed(long id) {
    Batch batch = asking.remove(id);
    if (batch != null) {
      again.add(batch);
    }
  }

  /** Retries the reads that no leader could confirm. */
  void retry() {
    if (again.isEmpty()) {
      return;
    }
    List<Batch> retried = again;
    again = new ArrayList<>();
    retried.forEach(this::ask);
  }

  /**
   * Fails the reads that have timed out, and reports those that are delayed.
   *
   * @param whyNoLeader returns the reason why there is no leader; empty if there is one
   * @param stranger returns whether the reason is that this node is not a member
   */
  void expire(Supplier<String> whyNoLeader, BooleanSupplier stranger) {
    List<PendingQuery<?, ?>> late = readers.takeLate(asker.nowNanos());
    if (late.isEmpty()) {
      return;
    }
    String noLeader = whyNoLeader.get();
    String reason = " within " + timeout + (noLeader.isEmpty() ? "" : ": " + noLeader);
    // A new member that is still catching up has only configurations from before its addition.
    Throwable cause =
        !noLeader.isEmpty() && stranger.getAsBoolean() ? new NotMemberException(noLeader) : null;
    for (PendingQuery<?, ?> reader : late) {
      if (reader.extend()) {
        readers.add(reader);
      } else {
        reader.abort(reader.delay + reason, cause);
      }
    }
    asking.values().removeIf(Batch::isDone);
    again.removeIf(Batch::isDone);
  }

  void close(RaftStoppedException why) {
    readers.close(why.getMessage(), why);
    asking.clear();
    again.clear();
  }

  private void begin(List<PendingQuery<?, ?>> arrived) {
    asker.awake();
    long nowNanos = asker.nowNanos();
    long timeoutNanos = timeout.toNanos();
    Batch confirmed = new Batch(new ArrayList<>(), false);
    Batch leased = new Batch(new ArrayList<>(), true);
    for (PendingQuery<?, ?> reader : arrived) {
      reader.startClock(nowNanos, timeoutNanos);
      if (reader.mode instanceof Read.Linearizable
          || reader.mode instanceof Read.Stale && asker.leadsInDoubt()) {
        (reader.usesLease() ? leased : confirmed).readers.add(reader);
      } else {
        serveHere(reader);
      }
    }
    ask(confirmed);
    ask(leased);
  }

  /** Serves a read that needs no confirmation by the leader. */
  private void serveHere(PendingQuery<?, ?> reader) {
    if (reader.mode instanceof Read.Stale stale && !asker.heardWithin(stale.bound())) {
      reader.abort("no leader heard within " + stale.bound(), null);
      return;
    }
    // A node that is catching up hears the leader too, while its state is older than the bound.
    long index =
        reader.mode instanceof Read.AtLeast atLeast
            ? VersionRange.indexOf(atLeast.index())
            : asker.heardIndex();
    reader.delay = "index " + index + " not applied here";
    asker.serve(index, reader);
  }

  private void ask(Batch batch) {
    if (!batch.isDone()) {
      long id = nextId++;
      asking.put(id, batch);
      asker.ask(id, batch.lease);
    }
  }
}
