package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.state.CounterAddition;
import io.quorate.consensus.store.state.IndexAges;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.RecordTable;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.Environment;
import io.quorate.core.Registration;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * A store's access to its replicas, either on this node or on other nodes. The returned futures are
 * meant for users. Functions that decode values may call users' code, and run where that may block.
 */
public interface StoreAccess extends AutoCloseable {
  Environment environment();

  /**
   * The underlying group.
   *
   * @throws IllegalStateException if this node is not a member
   */
  RaftNode<?, ?, ?> node();

  /** Encodes {@code command} before it returns, so its arrays may belong to the caller. */
  <T> CompletableFuture<T> submit(StoreCommand command, Function<StoreResult, T> answer);

  /** Submits a command of the library itself. The future completes on an event loop. */
  CompletableFuture<StoreResult> submitInternally(StoreCommand command);

  /** Calls {@code answer} with the record of {@code key}, or null if there is none. */
  <T> CompletableFuture<T> get(byte[] key, Read mode, Function<StoreRecord, T> answer);

  <T> CompletableFuture<T> scan(ScanRange range, Read mode, Function<Stretch, T> answer);

  /** The log time of a replica that has applied all entries up to {@code index}. */
  CompletableFuture<Long> timeMillis(long index);

  /** Captures all present records, while the store stays in use. */
  CompletableFuture<Moment> freeze();

  /**
   * Calls {@code reader} with the changes that pass {@code filter}, one page after another.
   *
   * @param fromIndex the first change wanted
   */
  Registration watch(long fromIndex, KeyFilter filter, PageReader reader);

  /** Completes when it is the caller's turn, or with the reason why not; never fails. */
  CompletableFuture<TurnReply> turn(TurnRequest turn);

  /** Identifies a resource in this process, whichever view of its store names it. */
  record ResourceId(StoreAccess store, ByteBuffer keys, boolean whole) {}

  default ResourceId idOf(KeyFilter resource) {
    return new ResourceId(this, ByteBuffer.wrap(resource.bytes()), resource.whole());
  }

  /**
   * Offers a released lock to the next caller in its line. Completes with false unless that caller
   * has replaced the value; never fails.
   */
  CompletableFuture<Boolean> handOver(byte[] key, ReleasedValue released);

  /**
   * Returns whether the log is known to allow additions to counters. A hint: the leader decides.
   */
  boolean allowsAdditions();

  /** Submits {@link CounterAddition#LEVEL_RECORD}, whose key no view may change. */
  default CompletableFuture<StoreResult> recordLevel() {
    return submitInternally(CounterAddition.LEVEL_RECORD);
  }

  /** Returns whether commands that this process has submitted still wait for their results. */
  boolean hasPendingCommands();

  /**
   * The identity of the log with the newest commands; see {@link
   * io.quorate.consensus.raft.Applied#logId}. {@link StoreCommand#ANY_LOG} if the members run an
   * earlier release.
   */
  CompletableFuture<Long> logId();

  /** As {@link #logId}, but may repeat the last answer, which the leader checks with a command. */
  default CompletableFuture<Long> lastLogId() {
    return logId();
  }

  /** The index up to which changes are immediately known here; 0 if unknown. */
  long appliedIndex();

  /** The index of a recent command of this process that was acknowledged; 0 if there is none. */
  long acknowledgedIndex();

  /** The ages of a replica's indexes. */
  CompletableFuture<IndexAges> indexAges();

  /** A value that is equal for one key of one store, through whichever view. */
  default Object identityOf(byte[] key) {
    return List.of(this, ByteBuffer.wrap(key));
  }

  /** A value that is equal for all views of one store. */
  default Object identity() {
    return this;
  }

  /** Notes that a component keeps its layout under {@code key}, which no restore may revert. */
  default void markAgreed(byte[] key) {}

  /** Declines a turn that was granted to the caller. */
  void decline(TurnRequest turn);

  /** Completes when the replica or the client has closed; fails when the replica does. */
  CompletableFuture<Void> ended();

  @Override
  void close();

  /** The records of a range at one moment. */
  record Stretch(long index, List<KeyedRecord> found) {}

  /**
   * A whole store at one moment. Close it after use.
   *
   * @param timeMillis the log time of the last entry, which may be old
   * @param expiring whether any record has a time to live
   * @param prefix the prefix of the relevant keys, which is removed from the result
   */
  record Moment(
      long index, long timeMillis, boolean expiring, RecordTable.View records, byte[] prefix)
      implements AutoCloseable {
    public Moment of(byte[] newPrefix) {
      return new Moment(index, timeMillis, expiring, records, newPrefix);
    }

    @Override
    public void close() {
      records.close();
    }
  }

  /** Receives changes for a watcher. One call at a time, on a thread that may block. */
  interface PageReader {
    /** Reports that changes before {@code resumeIndex} were lost. */
    void gap(long resumeIndex);

    void change(KeyChange change);

    /** Reports that no more changes arrive. Called on any thread, and must not block. */
    default void failed(Throwable reason) {}

    /**
     * Processes all changes of a page, until {@code closed}; {@code gap} is 0 if no change is
     * missing.
     */
    default void page(long gap, List<KeyChange> changes, BooleanSupplier closed) {
      if (gap > 0 && !closed.getAsBoolean()) {
        gap(gap);
      }
      for (KeyChange change : changes) {
        if (closed.getAsBoolean()) {
          return;
        }
        change(change);
      }
    }
  }
}
