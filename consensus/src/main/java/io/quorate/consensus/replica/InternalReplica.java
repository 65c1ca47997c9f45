package io.quorate.consensus.replica;

import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Registration;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The library's internal access to this node's replica of a group, without the safeguards that
 * protect the group from users' code.
 *
 * @param <C> the type of commands
 * @param <R> the type of results
 */
public interface InternalReplica<C, R> {
  /** The environment of this node. */
  Environment environment();

  /** The name of the group. */
  String group();

  /** The files of this node; empty if the group keeps everything in memory. */
  Optional<Storage> files();

  /** The directory in {@link #files} that is deleted with the data of the group. */
  String directory();

  /** The executor that writes, restores and deletes the files of all groups, one at a time. */
  Executor writer();

  /** The loop of the group. */
  EventLoop loop();

  /**
   * As {@link io.quorate.consensus.raft.RaftNode#submit}, but dependent actions run on an event
   * loop: they must be quick and must not wait.
   *
   * @param withinNanos the time after which the future has failed, if that is less than the
   *     time-out of the group
   */
  CompletableFuture<R> submit(C command, long withinNanos);

  /**
   * Submits a command for a user.
   *
   * @param answer converts the result to the user's value; must be quick and must not throw
   */
  <T> CompletableFuture<T> submit(C command, Function<? super R, ? extends T> answer);

  /**
   * Serves a user's read whose {@code query} hands slow work, such as reading a file, to another
   * thread. That work must use only data that later commands do not change. The deadline includes
   * it.
   */
  <T> CompletableFuture<T> readAsync(Supplier<CompletionStage<T>> query, Read mode);

  /**
   * Serves a read of the library itself, never on the calling thread. Dependent actions run on the
   * thread that has served the read: they must be quick and must not wait.
   */
  <T> CompletableFuture<T> readInternally(Supplier<T> query, Read mode, ReadDelayCallback delays);

  /** As {@link #readInternally}, for a query as in {@link #readAsync}. */
  <T> CompletableFuture<T> readInternallyAsync(
      Supplier<CompletionStage<T>> query, Read mode, ReadDelayCallback delays);

  /**
   * The part of {@code bytes} for which the heap has room, for data that can be dropped at any
   * time. Thread-safe.
   */
  long fitting(long bytes);

  /**
   * Reports that a read has found a damaged file of the state. This node then stops applying
   * entries, and hands over its leadership. Thread-safe.
   */
  void damaged(CorruptionException damage);

  /** Returns whether any command of this node still waits for its result. Thread-safe. */
  boolean hasPendingCommands();

  /** The bytes of this node's commands that may be in flight; further ones wait. Thread-safe. */
  long windowBytes();

  /**
   * Returns whether the committed entry at {@code index} is known to be older than all calls of
   * this process, because an earlier process wrote it to this node's disk. Thread-safe.
   */
  boolean isFromEarlierProcess(long index);

  /** The size of the largest command. */
  int maxCommandBytes();

  /**
   * Calls {@code follower} on {@link #loop} for each change of the status, beginning with the
   * present one.
   */
  void follow(Consumer<RaftStatus> follower);

  /**
   * The latest moment at which this node certainly led, as confirmed by a majority since; on the
   * monotonic clock, empty while it does not lead. Call this on {@link #loop}.
   */
  OptionalLong confirmedNanos();

  /** Closes {@code registration} when the group is closed on this node. */
  void closeWithGroup(Registration registration);
}
