package io.quorate.core.admin;

import io.quorate.core.NodeId;
import io.quorate.core.future.FutureCombinators;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A component whose backup is one state, and whose data a restore can compare and replace. Methods
 * are called like those of {@link Operable}. All streams have the format of {@link
 * Operable#backup}, and may block. An item is the unit that a backup counts, such as a key.
 *
 * <p>{@code quorate backup} and {@code quorate restore} call a component on one node. The library's
 * components behave as follows.
 *
 * <p><b>Backup.</b> A state machine is frozen on the leader. A sharded store pauses its commits
 * across shards for a few round trips, or for about 8 s if the command dies; a second backup fails
 * if it begins during that pause. Publishers never wait. A backup fails if topics delete more than
 * 64 MiB of messages meanwhile, or an eighth of a node's memory budget, or if a {@code DROP_OLDEST}
 * topic that is not a {@code MEMORY} topic receives more messages than it retains. A checkpoint
 * store also saves the older checkpoints of the node that is read. Parameter tables are saved once
 * for each replica, and a model registry as the store and the checkpoints {@code quorate-models}.
 * Items, such as layouts and placements, are left out.
 *
 * <p><b>Restore of stores.</b> Missing stores are created with the options in the archive, and
 * {@code --replace} empties the stores that were added later. A key of a strongly consistent store
 * gets a higher version than it had in the archive, or ever had in the target. The age of the
 * backup counts against each time to live. With {@code --merge}, a merging store merges its values.
 * Only a cluster with a {@code Coordination} records that a restore is unfinished. Each replica of
 * a state machine calls {@code restore} and {@code restored}, and uses the heap if its disk is
 * full. If {@code restore} throws, the machine gets its former state back, and the command fails.
 *
 * <p><b>Restore of topics.</b> A merge adds the messages that a topic lacks. Messages keep their
 * sequences, or get higher ones if other messages have taken those. After {@code --replace}, the
 * sequences of deleted messages are used again. A merge skips the delayed messages that still wait
 * in the archive's order, and stores the others again. The detection of duplicates is not restored.
 * A dead letter waits again if an older one was still waiting. Groups go back even while their
 * subscribers run, but subscribers that began at {@code LATEST} get no restored messages. A reader
 * that stores its own position and cannot stop should write the position with {@code
 * Transaction.ifVersion}, subscribe again when that condition fails, and restart after the restore.
 *
 * @since 0.2.0
 */
public interface Recoverable {
  /** Secures all data that a backup will read. The backup may begin hours later. */
  CompletableFuture<Snapshot> secure(Report arguments);

  /** The number of present items. A restore calls this first, and a refusal prevents it. */
  CompletableFuture<Long> count(Report arguments);

  /** Compares the items of a backup with the present ones. Changes nothing. */
  CompletableFuture<Comparison> compare(InputStream in, Report arguments);

  /** Deletes all items; may be repeated. */
  CompletableFuture<?> clear(Report arguments);

  /** Leaves exactly the items of a backup, and completes with their number; may be repeated. */
  CompletableFuture<Long> replace(InputStream in, Report arguments);

  /** Data that is kept for one backup. */
  @FunctionalInterface
  interface Snapshot {
    /** Writes the data, and completes with the number of items. Called at most once. */
    CompletableFuture<Long> writeTo(OutputStream out);

    /** Facts for the command that makes the backup. */
    default Report description() {
      return Report.EMPTY;
    }

    /**
     * The nodes that {@link #writeTo} could not read, once it has completed. The backup lacks the
     * writes that only these nodes have.
     */
    default Collection<NodeId> unreadNodes() {
      return List.of();
    }

    /** Frees the data. Called once, when no write is running or can follow. Must not block. */
    default void release() {}

    /** Writes the data and frees it, as {@link Operable#backup} does. */
    default CompletableFuture<Long> writeAndRelease(OutputStream out) {
      return FutureCombinators.begun(() -> writeTo(out))
          .whenComplete((count, failure) -> release());
    }

    /** Adds a description and a release to {@code data}. */
    static Snapshot of(Report description, Snapshot data, Runnable release) {
      return new Snapshot() {
        @Override
        public CompletableFuture<Long> writeTo(OutputStream out) {
          return data.writeTo(out);
        }

        @Override
        public Report description() {
          return description;
        }

        @Override
        public Collection<NodeId> unreadNodes() {
          return data.unreadNodes();
        }

        @Override
        public void release() {
          release.run();
        }
      };
    }
  }

  /**
   * The numbers of a backup's items, by the state of their present counterparts.
   *
   * @param changed items with another value, which a restore would overwrite
   * @param missing absent items, except those that may have expired
   * @param displaced items whose place another item has taken, which a restore would keep
   */
  record Comparison(long equal, long changed, long missing, long displaced) {
    /** The comparison of no items. */
    public static final Comparison NONE = new Comparison(0, 0, 0, 0);

    /** The comparison of one item that is present. */
    public static Comparison ofPresent(boolean isEqual) {
      return isEqual ? new Comparison(1, 0, 0, 0) : new Comparison(0, 1, 0, 0);
    }

    /** The comparison of one item that is absent. */
    public static Comparison ofAbsent(boolean expires) {
      return expires ? NONE : new Comparison(0, 0, 1, 0);
    }

    /** The sum of both comparisons. */
    public Comparison plus(Comparison other) {
      return new Comparison(
          equal + other.equal,
          changed + other.changed,
          missing + other.missing,
          displaced + other.displaced);
    }
  }
}
