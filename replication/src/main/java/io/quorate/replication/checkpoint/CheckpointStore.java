package io.quorate.replication.checkpoint;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.cluster.ClusterNode;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Keeps saved training state: all of a checkpoint's shards or none, verified when read.
 *
 * <p>A checkpoint exists from the moment its manifest is in place, after all shards are on disk; a
 * crash at any point before leaves no trace, a crash after loses nothing. Loading verifies every
 * byte and falls back to the newest good one. Collection never deletes the last good one.
 *
 * <p>Safe for use by many threads. What follows on futures, and progress, runs away from the event
 * loops; cancelling a future does not undo the operation.
 *
 * <p>A store of a cluster refuses a new folder while its former one has checkpoints. Jobs that
 * share a folder must start together: a new job refuses a folder that has only the checkpoints of
 * other jobs.
 *
 * <p>If the trainers of a job are a minority of the cluster, the last one to close hands the newest
 * and the pinned checkpoints to a node with room. It waits while that copy makes progress, and
 * tries the next node if that one fails. It copies nothing while another trainer runs.
 */
public interface CheckpointStore extends Lifecycle {
  /**
   * Opens the checkpoints called {@code name} on this node of a cluster, in the directory {@code
   * name}. Waits only for the local disk: not to be called on an event loop.
   *
   * <p>A save completes once a majority of the listed nodes, and three at most, hold the
   * checkpoint. Lost copies are made again on the nodes that hold the store, and a node that is
   * removed hands its checkpoints over.
   * On a node that does not know the list yet, saves and {@link #latest} wait for up to a minute.
   *
   * @param name 1 to 40 of the characters {@code a-z A-Z 0-9 . _ -}; the same on all nodes
   * @throws io.quorate.core.storage.StorageException if the directory cannot be used
   */
  static CheckpointStore open(ClusterNode cluster, String name) {
    return open(cluster, name, CheckpointOptions.in(Text.requireName("name", name)));
  }

  /**
   * As {@link #open(ClusterNode, String)}, with {@code options}. The membership replaces their
   * peers; their copies apply if they are more than one.
   *
   * @param name replaces the name in the options; empty for a store that had none so far
   */
  static CheckpointStore open(ClusterNode cluster, String name, CheckpointOptions options) {
    return ReplicatedCheckpointStore.open(
        required("cluster", cluster),
        required("options", options).withName(name),
        Optional.empty());
  }

  /**
   * As {@link #open(ClusterNode, String, CheckpointOptions)}, with an {@linkplain
   * #open(Environment, CheckpointOptions, CheckpointArchive) archive}.
   */
  static CheckpointStore open(
      ClusterNode cluster, String name, CheckpointOptions options, CheckpointArchive archive) {
    return ReplicatedCheckpointStore.open(
        required("cluster", cluster),
        required("options", options).withName(name),
        Optional.of(required("archive", archive)));
  }

  /**
   * Opens the checkpoints in {@code options.directory()} and removes what unfinished saves left.
   * Waits for the disk: not to be called on an event loop. Saves that another store has under way
   * in the same directory, in this process or another, go on.
   *
   * @throws io.quorate.core.storage.StorageException if the directory cannot be used
   * @throws IllegalStateException if a store with peers and the same name is open on this node
   */
  static CheckpointStore open(Environment environment, CheckpointOptions options) {
    return ReplicatedCheckpointStore.open(
        required("environment", environment), required("options", options), Optional.empty());
  }

  /**
   * As {@link #open(Environment, CheckpointOptions)}, and mirrors what is saved in {@code archive},
   * which keeps the newest {@code keepLast}. A save does not wait for the upload; {@link
   * #whenArchived} does. {@link #latest} fetches what is newer there, and fails with {@link
   * io.quorate.core.RefusedException} if the archive does not answer.
   */
  static CheckpointStore open(
      Environment environment, CheckpointOptions options, CheckpointArchive archive) {
    return ReplicatedCheckpointStore.open(
        required("environment", environment),
        required("options", options),
        Optional.of(required("archive", archive)));
  }

  /**
   * Opens the checkpoints in {@code options.directory()} to read them, even while another process
   * saves there, and changes no file: what is damaged stays, and saving, pinning and collecting are
   * refused. Asks no peers. The directory may be write-protected, or missing: then there is no
   * checkpoint.
   */
  static CheckpointStore openReadOnly(Environment environment, CheckpointOptions options) {
    return ReplicatedCheckpointStore.openReadOnly(
        required("environment", environment), required("options", options));
  }

  /**
   * Saves {@code shards} as one checkpoint.
   *
   * <p>Training need not wait: the sources are read later, {@code parallelism} at once, so they must
   * be snapshots. The future completes once {@code copies} nodes hold the checkpoint durably, and
   * fails with {@link io.quorate.core.RefusedException} if too many saves are in flight or a source
   * or the disk failed before the checkpoint existed, or with {@link
   * io.quorate.core.IndeterminateException} if it exists but on too few nodes.
   *
   * <p>If the disk is full, the oldest checkpoints are deleted until the new one fits. The newest
   * intact one of each job stays, as do pinned ones and those being read.
   *
   * @param step how far training has come; at least 0
   * @param metadata what is needed to go on from it: data position, seeds, model version
   * @param shards the files by name; at least one
   */
  CompletableFuture<CheckpointInfo> save(
      long step,
      Map<String, String> metadata,
      Map<String, ShardSource> shards,
      SaveProgress progress);

  /**
   * Completes once running saves have ended, and the archive has the pinned checkpoints of this
   * node, their pins, and the newest of each job. Pins that the archive refuses six times are only
   * logged. Wait for it before a job on a temporary disk ends. It stays pending while the archive
   * is unavailable, and until old checkpoints are deleted there or their deletion has failed. A
   * checkpoint that was archived before this store was opened is read back once, and uploaded again
   * if it is damaged. Without an archive it only waits for the saves.
   *
   * <p>Fails as a running save does. Fails with {@link io.quorate.core.RefusedException} if the
   * store is closed first, or if one of these checkpoints cannot be uploaded, for example because
   * another writer used its id.
   *
   * <p>A checkpoint of a job with embedding tables is uploaded with its rows, by a node that has
   * the tables open; other nodes wait for that upload. If the rows are unavailable for a minute,
   * the call is refused after its other uploads. A process in which the job has saved then archives
   * the checkpoint without rows; others keep trying. Later calls are refused while the newest
   * checkpoint of a job that has saved here, or whose tables are open here, is archived without
   * rows, as release 0.4.0 did it: save again, or delete it in the archive and call again. Other
   * checkpoints without rows cause a warning.
   */
  CompletableFuture<Void> whenArchived();

  /**
   * The newest good checkpoint, here once the future completes; empty if there is none.
   *
   * <p>Reads every byte. Damaged ones are put aside and older ones tried. With peers, asks them too
   * and fetches what is newer there; fails with {@link io.quorate.core.RefusedException} if so few
   * answer that a newer one may exist, because going on from an older one would lose work unseen.
   * For the same reason it fails with {@link UnreadableCheckpointsException} if there are
   * checkpoints of which none is good, or if a newer one than the good one cannot be read now.
   *
   * <p>In a cluster, the call is also refused if it cannot rule out a deletion of its result. That
   * needs an answer from a majority, or from all nodes that keep the store's checkpoints and the
   * node that saved the result. A node that has restarted since the majority was lost cannot give
   * that answer, even to itself. {@link #openReadOnly} still reads this node's copies.
   */
  CompletableFuture<Optional<CheckpointInfo>> latest();

  /**
   * As {@link #latest}, for one job in a store that several jobs share. It asks peers only in a
   * cluster.
   *
   * @param job the first word of the metadata {@code job}, which is the name of a training job
   */
  CompletableFuture<Optional<CheckpointInfo>> latestOf(String job);

  /**
   * Brings the checkpoint {@code id} to this node, verified, or replaces a damaged copy. Peers in
   * this node's zone are preferred. If none of them has it, the node first waits for those with
   * earlier names to fetch it, so that it crosses a long link about once. An intact copy on this
   * node needs no peer. The archive is asked last.
   *
   * @return fails with {@link RefusedException} if no node that answers has an intact copy
   */
  CompletableFuture<CheckpointInfo> fetch(CheckpointId id);

  /**
   * Deletes the checkpoint {@code id}, if it exists. In a cluster, the deletion is recorded and
   * final: every node removes its copy, even one that is down now, and so does this store's
   * archive if it permits that. Only the restore of a backup brings the checkpoint back. Without a
   * cluster, the call deletes only this node's copy.
   *
   * <p>After an indeterminate result, the deletion is recorded, but trainers that are cut off may
   * use the checkpoint until they reach a majority.
   *
   * @return fails with {@link RefusedException} while the checkpoint is pinned or in use, or if
   *     unreachable nodes may have all its copies. A cluster needs a majority, and records about
   *     30,000 deletions that a holder or the archive has missed. Fails with {@link
   *     io.quorate.core.IndeterminateException} if neither the node that saved the checkpoint nor
   *     all holders but one learn of the recorded deletion. After any failure, the call may be
   *     repeated
   */
  CompletableFuture<Void> delete(CheckpointId id);

  /**
   * Writes a shard to {@code out} on a blocking executor, verifying it meanwhile. If the future fails
   * what {@code out} has got must be thrown away.
   */
  CompletableFuture<Void> read(CheckpointInfo checkpoint, String shard, OutputStream out);

  /** The checkpoints on this node whose manifests are good, newest first; shards are not verified. */
  CompletableFuture<List<CheckpointInfo>> list();

  /**
   * Keeps {@code id} from being collected, durably. In a cluster, fails with {@link
   * io.quorate.core.IndeterminateException} if fewer nodes have taken the pin than a save needs;
   * this node then has the pin.
   */
  CompletableFuture<Void> pin(CheckpointId id);

  /**
   * Lets {@code id} be collected again. Removes this node's pin, regardless of its holder. If this
   * node has none, removes the pins of all holders from the archive.
   */
  CompletableFuture<Void> unpin(CheckpointId id);

  /**
   * Pins {@code id} in the name of {@code holder}, unless it is pinned on this node already. A
   * later {@link #pin(CheckpointId)} takes the pin over. An archive keeps the pins of different
   * holders apart, and keeps the checkpoint until all are removed.
   */
  CompletableFuture<Void> pin(CheckpointId id, String holder);

  /** Removes the pin of {@code id} if {@code holder} has it. */
  CompletableFuture<Void> unpin(CheckpointId id, String holder);

  /**
   * The checkpoints that {@code holder} has pinned on this node or in the archive, newest first.
   * {@link #fetch} brings the latter to this node.
   *
   * <p>Makes at least two requests for each archived checkpoint, after the running transfer if the
   * archive is not thread-safe. If the archive fails, or makes no progress for 30 s, logs a warning
   * and lists only the pins on this node.
   */
  CompletableFuture<List<CheckpointId>> pinnedBy(String holder);

  /**
   * Deletes all but the newest {@code keepLast}, the pinned, those being read, and the newest that
   * verifies; returns what was deleted. Reads all of at least one checkpoint. In a cluster, the other
   * nodes do the same in the background.
   */
  CompletableFuture<List<CheckpointId>> collect();

  /** Completes once the directory has been read, and fails if it cannot be used. */
  @Override
  CompletableFuture<Void> ready();

  /** Closes this store, and completes once the running operations have ended. */
  @Override
  CompletableFuture<Void> shutdown();

  /**
   * Stops accepting and returns at once. What is in flight has a second to end, and fails then. May be
   * called twice.
   */
  @Override
  void close();
}
