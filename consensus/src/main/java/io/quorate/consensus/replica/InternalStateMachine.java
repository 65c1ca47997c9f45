package io.quorate.consensus.replica;

import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.ShrinkableStateMachine;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.lsm.BatchFiles;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.rights.RequiredRight;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * A state machine of this library. It neither blocks nor takes long for one command, so it runs on
 * an event loop, which saves two thread switches, unless it has its own {@linkplain #executor
 * executor}. Its codecs can read everything that they wrote.
 *
 * @param <C> the type of commands
 * @param <R> the type of results
 */
public interface InternalStateMachine<C, R> extends ShrinkableStateMachine<C, R> {
  /** The kind of the event loops that apply commands; the name of a group selects one. */
  String LOOP = "raft-apply";

  /** The name of this kind of state machine. It is stored with the data, so it never changes. */
  String kind();

  /** Returns whether the group has data that another kind of state machine could damage. */
  default boolean hasState() {
    return true;
  }

  /**
   * Throws if {@code command} was encoded for another kind of state machine. Thread-safe and quick.
   */
  void checkCommand(ByteReader command);

  /** The rights that {@code peer} needs for the encoded {@code command}. Thread-safe. */
  default List<RequiredRight> toApply(NodeId peer, byte[] command) {
    return List.of(RequiredRight.toWrite(RequiredRight.ALL));
  }

  /**
   * Returns a granted {@code command} as it takes effect with the rights of {@code peer}: the same
   * array, unless these rights limit its effects. Thread-safe.
   */
  default byte[] restricted(NodeId peer, byte[] command) {
    return command;
  }

  /** Returns false while the group is being opened, and cannot check rights yet. Thread-safe. */
  default boolean servesClients() {
    return true;
  }

  /** The rights that a client needs to ask {@code question}. Thread-safe. */
  default List<RequiredRight> toAnswer(byte[] question) {
    return List.of(RequiredRight.toRead(RequiredRight.ALL));
  }

  /** Returns whether commands can change the membership. */
  default boolean holdsNodes() {
    return false;
  }

  /** The executor for commands, if they may wait for the disk; empty for an event loop. */
  default Optional<Executor> executor() {
    return Optional.empty();
  }

  /** Called once, before all other methods, when this machine's group starts. */
  default void joined(InternalReplica<C, R> replica) {}

  /** The files for large batches of the log, if the state refers to them; after {@link #joined}. */
  default Optional<BatchFiles> batchFiles() {
    return Optional.empty();
  }

  /** Called on the executor of commands once no method is called any more. */
  default void ended() {}

  /**
   * An estimate of the memory used by the state, including its objects. Called by the thread that
   * applies commands.
   */
  default long stateBytes() {
    return 0;
  }

  @Override
  default boolean frees(C command) {
    return false;
  }

  /**
   * Returns the bytes that the leader of the log {@code logId} appends for the encoded {@code
   * command}: the same array, unless the command was meant for another log. Thread-safe.
   */
  default byte[] forLog(byte[] command, long logId) {
    return command;
  }

  /**
   * Returns whether reading the state may wait for the disk. Then only the {@link #executor} reads.
   */
  default boolean readsBlock() {
    return false;
  }

  /**
   * As {@link #answer}, if {@link #readsBlock}: other threads may read the files. The result
   * describes the state at this call.
   */
  default CompletableFuture<byte[]> answerAsync(byte[] question) {
    return CompletableFuture.completedFuture(answer(question));
  }

  /** The size by which the log may grow before a snapshot, at most {@code configured}. */
  default long snapshotLogBytes(long configured) {
    return configured;
  }

  /**
   * Called by the executor that writes files when a snapshot with {@code files} has been received:
   * they must not be deleted until it is restored or a newer snapshot is durable.
   */
  default void received(List<RunFile> files) {}

  /**
   * An estimate of the bytes of the latest snapshot that have been deleted or overwritten since.
   * Thread-safe.
   *
   * @param snapshotBytes the size of that snapshot, without the files to which it refers
   * @param stateBytes the last result of {@link #stateBytes}
   */
  default long deadBytes(long snapshotBytes, long stateBytes) {
    return 0;
  }

  /**
   * Rewrites a file of the state that is mostly dead, if there is one. Called on the executor of
   * commands.
   *
   * @return whether files were replaced, which a further snapshot must release
   */
  default CompletableFuture<Boolean> reclaim() {
    return CompletableFuture.completedFuture(false);
  }

  /**
   * Captures the state in a form that is equal on all replicas, wherever they keep it. The result
   * is written exactly once.
   */
  default Frozen comparable() {
    return freeze();
  }

  /** Returns whether the group may stop its heartbeats while it is idle. */
  default boolean mayRest() {
    return true;
  }

  /** Moves to the upper {@link VersionRange} at the entry {@code index}, if there are versions. */
  default void raiseVersions(long index) {}
}
