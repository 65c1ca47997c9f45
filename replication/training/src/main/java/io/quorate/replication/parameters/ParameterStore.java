package io.quorate.replication.parameters;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.parameters.node.ParameterNode;
import io.quorate.replication.training.StagedGradient;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * The tables of one training job on one node. Holds a part of the rows, fetches the rows that a
 * worker of this node needs, and looks up others. Every participating node opens a store; the node
 * whose {@code TrainingMaster} leads also calls {@link #lead}. Thread-safe.
 *
 * <p>Rows are distributed over the nodes by key, with copies. If a node dies, others take over its
 * rows; a new node gets some. Both happen while training continues. In lock step, the rows after a
 * step depend only on the options, the seed and the data, not on failures of nodes. Without lock
 * step, each step of each shard counts once.
 *
 * <p>After a restart, {@code TrainingJob.model()} waits up to 20 s until the rows can be read. If a
 * node opens a finished job before its checkpoint store, the job elects a master that runs no steps
 * and only serves the rows. A node that reads no rows and has closed the checkpoint store does not
 * report an outage of the tables in {@code /health}.
 *
 * <p>Before {@code can-stop} agrees, the node passes on the rows of checkpoints that no other node
 * has, as after the replacement of another disk. It does not if the options have one copy, or if no
 * other node with the tables answers within five seconds. A closing cluster passes on such rows of
 * the newest checkpoint, unless the checkpoint store with the job's name has an archive. The tables
 * must still be open on this node, and on all members that have ever opened them. The node stops
 * waiting after 30 s without progress, plus 200 s for each gigabyte that the receiver has to merge.
 *
 * <p>A job is refused if it omits a table that has rows, or changes a table's width or optimizer,
 * or the number of slots. Imports and exports continue when nodes fail, join or leave.
 *
 * <p>If the checkpoint store has an archive, it uploads the rows and their optimizer's state with
 * each checkpoint. A closing cluster keeps its tables open for these uploads. Close the tables
 * yourself only after {@link CheckpointStore#whenArchived} has completed on the master's node. A
 * master, or {@link #serve}, restores missing rows from the archive: at once if the nodes have
 * none, and otherwise after the step timeout. The nodes need room for twice their rows meanwhile.
 * If the archived rows are damaged or missing, the master waits for nodes until the step timeout.
 * It then logs an error, and resumes from the newest whole checkpoint in the archive. It fails if
 * there is none, if the nodes have a newer one whole, or if a member of the cluster does not answer
 * or has closed its tables. Without a cluster, it cannot know of absent nodes. {@link #serve} never
 * uses an older checkpoint.
 */
public final class ParameterStore implements Lifecycle {
  private final ParameterNode node;

  private ParameterStore(ParameterNode node) {
    this.node = node;
  }

  /**
   * Opens this node's part on a cluster. The nodes find the leader through the cluster, and a node
   * that is removed first hands over its rows, including those of checkpoints. Waits for the local
   * disk, so it must not be called on an event loop.
   *
   * <p>While the {@code TrainingJob} of the tables has no master, one of the nodes that have opened
   * the job or looked up rows serves its newest checkpoint. That node needs the job's checkpoint
   * store open.
   *
   * <p>Throws as {@link #open(Environment, TrainingOptions, ParameterOptions, Supplier)} does.
   */
  public static ParameterStore open(
      ClusterNode cluster, TrainingOptions training, ParameterOptions options) {
    ParameterStore store = new ParameterStore(ParameterNode.open(cluster, training, options));
    store.node.adopt(cluster, store);
    return store;
  }

  /**
   * Opens this node's part. Waits for the disk, so it must not be called on an event loop.
   *
   * @param training the options of the job's master and workers; {@code FullSync}, {@code
   *     BoundedStaleness} or {@code Async}, and a codec without a residual
   * @param leader returns the node that leads the job now, as far as known here; called repeatedly
   * @throws IllegalArgumentException if the job's policy or codec does not support tables
   * @throws IllegalStateException if this node has already opened the tables of the job
   * @throws io.quorate.core.storage.StorageException if the directory cannot be used
   */
  public static ParameterStore open(
      Environment environment,
      TrainingOptions training,
      ParameterOptions options,
      Supplier<Optional<NodeId>> leader) {
    return new ParameterStore(ParameterNode.open(environment, training, options, leader));
  }

  /**
   * Leads the tables in {@code term}: assigns the rows to nodes from now on.
   *
   * @param term the term of the master
   * @param checkpoints the store for the state of the job; the caller closes it
   * @return the checkpoints for the {@code TrainingMaster}, which name the corresponding rows. The
   *     master begins once all rows are restored from the newest checkpoint
   */
  public CheckpointStore lead(long term, CheckpointStore checkpoints) {
    return node.lead(term, checkpoints);
  }

  /**
   * Leads the tables without training them: restores the rows of the newest checkpoint on the
   * nodes, for {@linkplain #reader readers}.
   *
   * @param term as for {@link #lead}; in a cluster, this node takes over with any term
   * @param checkpoints the checkpoints of the job; only read
   * @return the parameters that belong to these rows, once all rows can be read; empty if there is
   *     no checkpoint; fails as {@link TrainingModel#newest} does
   */
  public CompletableFuture<Optional<TrainingModel>> serve(long term, CheckpointStore checkpoints) {
    return node.serve(term, checkpoints);
  }

  /**
   * Provides the initial rows of a table, such as word vectors or rows of another job. Call this
   * before {@link #lead}. The rows are used when the job begins, or when the table is added to a
   * job that has already been trained. Once a checkpoint has rows of the table, only those are
   * used.
   *
   * <p>The rows are text in the format of {@link #exportRows}; the header may be missing. They are
   * read a few at a time. An invalid line fails the {@code TrainingMaster}'s report, which names
   * the line. The optimizer's state begins at zero.
   *
   * <p>A text without rows is refused.
   *
   * @param source opens the text, more than once if it has to be read again; the stream is closed
   *     after use
   * @throws IllegalArgumentException if the job has no such table
   */
  public void importRows(ParameterTable table, Callable<InputStream> source) {
    node.importRows(table, source);
  }

  /**
   * Writes all rows of a table as of the newest checkpoint, while training continues: CSV with the
   * header {@code key,0,1,2}, then a line for each row with its key and its values, in no
   * particular order. Rows are fetched a few at a time.
   *
   * @param out the output, which remains open
   * @return the number of rows; fails with {@link RefusedException} if this node does not lead the
   *     tables and their {@code TrainingJob} has not ended, if there is no checkpoint yet, or if
   *     rows cannot be read, and with the exception of {@code out}
   * @throws IllegalArgumentException if the job has no such table
   */
  public CompletableFuture<Long> exportRows(ParameterTable table, OutputStream out) {
    return node.exportRows(table, out);
  }

  /** The topic on which new versions of the rows of {@code job} are announced. */
  public static String topic(String job) {
    return "parameters." + job;
  }

  /**
   * Publishes each new version to {@code bus} while this node leads, so that readers on any node
   * that {@link ParameterReader#follow} the same bus switch at once. The text of a message is the
   * version's step. Creates the {@linkplain #topic topic} if necessary.
   *
   * @return fails as {@link MessageBus#create} does
   */
  public CompletableFuture<Void> announce(MessageBus bus) {
    return node.announce(bus);
  }

  /**
   * Creates a reader on this node, which need not hold rows. Close the reader before this store.
   */
  public ParameterReader reader(ReaderOptions readerOptions) {
    return new ParameterReader(node.reader(readerOptions));
  }

  /**
   * Creates the gradient function of a model with these tables, for {@code TrainingWorker.staged}.
   */
  public <B> StagedGradient<B> gradients(RowGradientFunction<B> function) {
    return new RowGradientStages<>(node.job(), node.client(), function);
  }

  /**
   * Looks up rows as of the newest checkpoint, all of one version. Does not create rows; a key
   * without a row has its initial values.
   *
   * @param timeout above 0
   * @return fails with {@link RefusedException} if there is no checkpoint yet, or the rows are not
   *     available in time
   * @throws IllegalArgumentException if the job has no such table
   */
  public CompletableFuture<Lookup> lookup(ParameterTable table, long[] keys, Duration timeout) {
    return node.lookup(table, keys, timeout);
  }

  /**
   * Completes once the leader has placed and restored all rows, however long that takes. One node
   * must therefore open its master, or call {@link #serve}, without waiting for this. Fails if the
   * leader refuses this node's options, or if this store is closed first.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return node.ready();
  }

  /** Completes once this store or its environment is closed, and its writes to disk have ended. */
  @Override
  public CompletableFuture<Void> ended() {
    return node.ended();
  }

  /** The recent memory and disk usage of this node's rows. Also available as metrics. */
  public RowUsage usage() {
    return node.usage();
  }

  /**
   * Moves this node's rows to others while training continues. Completes when the node can be shut
   * down.
   */
  public CompletableFuture<Void> leave() {
    return node.leave();
  }

  /**
   * Stops holding, fetching and leading. Rows with copies on other nodes stay available.
   * Idempotent.
   */
  @Override
  public void close() {
    node.close();
  }
}
