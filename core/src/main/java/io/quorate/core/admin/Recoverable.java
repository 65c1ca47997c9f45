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
