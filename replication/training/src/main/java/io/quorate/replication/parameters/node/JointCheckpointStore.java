package io.quorate.replication.parameters.node;

import io.quorate.core.EventLoop;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.node.ScheduledCheckpointStore;
import io.quorate.replication.training.node.StateShardCodec;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Predicate;

/**
 * The checkpoints of a job with tables. Each names the corresponding snapshot of the rows. The rows
 * are made durable before the checkpoint is created, so every checkpoint is complete. A store with
 * an archive recognizes these checkpoints by their metadata, and uploads the rows with them.
 */
final class JointCheckpointStore implements ScheduledCheckpointStore {
  /** The key in the metadata, hidden from the job. */
  private static final String ROWS = "rows";

  /**
   * The actions around the restoration of the rows.
   *
   * @param takeOver makes the leader known; called on the loop
   * @param imports adds imported rows before the given step, after the stored ones are restored
   * @param archived prepares the restore of a checkpoint's rows; empty without an archive
   */
  record Start(
      Runnable takeOver,
      LongFunction<CompletableFuture<Void>> imports,
      Function<CheckpointInfo, Optional<ArchivedRowRestore>> archived) {}

  private final CheckpointStore store;
  private final SlotLeaderDriver leader;
  private final EventLoop loop;
  private final String job;
  private final Start start;

  /** The step of the last save; accessed by the thread that saves. */
  private long lastStep = -1;

  private int again;

  /** Selects the ids that {@link #latest} has skipped, since the job's rows are lost there. */
  private volatile Predicate<CheckpointId> isSkipped = _ -> false;

  JointCheckpointStore(
      CheckpointStore store, SlotLeaderDriver leader, EventLoop loop, String job, Start start) {
    this.store = store;
    this.leader = leader;
    this.loop = loop;
    this.job = job;
    this.start = start;
  }

  @Override
  public CheckpointStore dense() {
    return store;
  }

  /** Completes once the rows are restored from the newest checkpoint that still has them. */
  @Override
  public CompletableFuture<Optional<CheckpointInfo>> latest() {
    return StateShardCodec.newestOf(store, job)
        .thenCompose(newest -> store.list().thenComposeAsync(all -> begin(newest, all), loop));
  }

  private CompletableFuture<Optional<CheckpointInfo>> begin(
      Optional<CheckpointInfo> newest, List<CheckpointInfo> all) {
    SnapshotId base = newest.map(info -> snapshotOf(info, job)).orElse(SnapshotId.BEGIN);
    start.takeOver.run();
    return leader
        .begin(base, snapshotsOf(all, job), newest.flatMap(start.archived))
        .thenApply(running ->
            leader.fallback().map(older -> skipTo(older, newest.orElseThrow())).or(() -> newest))
        .thenCompose(begun ->
            start
                .imports
                .apply(begun.map(info -> snapshotOf(info, job)).orElse(base).step())
                .thenApply(imported -> begun.map(JointCheckpointStore::plain)));
  }

  private CheckpointInfo skipTo(CheckpointInfo older, CheckpointInfo newest) {
    isSkipped = id -> id.compareTo(older.id()) > 0 && id.compareTo(newest.id()) <= 0;
    return older;
  }

  static SnapshotId snapshotOf(CheckpointInfo checkpoint, String job) {
    String rows = checkpoint.metadata().get(ROWS);
    if (rows == null) {
      throw new TrainingException(
          "checkpoint "
              + checkpoint.id()
              + " is of a job without tables: "
              + checkpoint.metadata());
    }
    String other = StateShardCodec.jobOf(checkpoint).filter(name -> !name.equals(job)).orElse("");
    if (!other.isEmpty()) {
      throw new TrainingException(
          "checkpoint "
              + checkpoint.id()
              + " is of another job: job="
              + other
              + " there, job="
              + job
              + " here; the rows of that job are kept");
    }
    return SnapshotId.parse(rows);
  }

  /** The snapshots of the checkpoints that belong to this job. */
  static List<SnapshotId> snapshotsOf(List<CheckpointInfo> checkpoints, String job) {
    return checkpoints.stream()
        .filter(info -> StateShardCodec.jobOf(info).filter(name -> !name.equals(job)).isEmpty())
        .map(info -> info.metadata().get(ROWS))
        .filter(Objects::nonNull)
        .map(SnapshotId::parse)
        .toList();
  }

  private static CheckpointInfo plain(CheckpointInfo info) {
    TreeMap<String, String> metadata = new TreeMap<>(info.metadata());
    metadata.remove(ROWS);
    return new CheckpointInfo(
        info.id(), info.step(), info.savedAtMillis(), metadata, info.shards());
  }

  @Override
  public CompletableFuture<CheckpointInfo> save(
      long step,
      Map<String, String> metadata,
      Map<String, ShardSource> shards,
      SaveProgress progress) {
    again = step == lastStep ? again + 1 : 0;
    lastStep = step;
    SnapshotId snapshot = new SnapshotId(leader.term(), step, again);
    Map<String, String> all = new TreeMap<>(metadata);
    all.put(ROWS, snapshot.toString());
    return leader
        .snapshot(snapshot)
        .thenCompose(done -> store.save(step, all, shards, progress))
        .thenApply(info -> {
          leader.published(snapshot);
          return plain(info);
        });
  }

  @Override
  public CompletableFuture<Void> ready() {
    return store.ready();
  }

  /** Leaves the rows as they are, unlike {@link #latest}. */
  @Override
  public CompletableFuture<Optional<CheckpointInfo>> latestOf(String name) {
    return store.latestOf(name).thenApply(newest -> newest.map(JointCheckpointStore::plain));
  }

  @Override
  public CompletableFuture<CheckpointInfo> fetch(CheckpointId id) {
    return store.fetch(id).thenApply(JointCheckpointStore::plain);
  }

  @Override
  public CompletableFuture<Void> delete(CheckpointId id) {
    return store.delete(id);
  }

  @Override
  public CompletableFuture<Void> read(CheckpointInfo checkpoint, String shard, OutputStream out) {
    return store.read(checkpoint, shard, out);
  }

  /** Omits skipped checkpoints, so that the master does not choose one as the best. */
  @Override
  public CompletableFuture<List<CheckpointInfo>> list() {
    return store
        .list()
        .thenApply(
            all -> all.stream().filter(this::isUsable).map(JointCheckpointStore::plain).toList());
  }

  private boolean isUsable(CheckpointInfo info) {
    return !isSkipped.test(info.id()) || !StateShardCodec.jobOf(info).equals(Optional.of(job));
  }

  @Override
  public CompletableFuture<Void> pin(CheckpointId id) {
    return store.pin(id);
  }

  @Override
  public CompletableFuture<Void> unpin(CheckpointId id) {
    return store.unpin(id);
  }

  @Override
  public CompletableFuture<Void> pin(CheckpointId id, String holder) {
    return store.pin(id, holder);
  }

  @Override
  public CompletableFuture<Void> unpin(CheckpointId id, String holder) {
    return store.unpin(id, holder);
  }

  /** Omits skipped checkpoints, like {@link #list}. */
  @Override
  public CompletableFuture<List<CheckpointId>> pinnedBy(String holder) {
    return store
        .pinnedBy(holder)
        .thenApply(ids -> ids.stream().filter(isSkipped.negate()).toList());
  }

  @Override
  public CompletableFuture<Void> whenArchived() {
    return store.whenArchived();
  }

  /** Afterwards, rows that no checkpoint needs are deleted as well. */
  @Override
  public CompletableFuture<List<CheckpointId>> collect() {
    return store
        .collect()
        .thenCompose(deleted ->
            store
                .list()
                .thenApply(left -> {
                  leader.kept(snapshotsOf(left, job));
                  return deleted;
                }));
  }

  @Override
  public CompletableFuture<Void> ended() {
    return store.ended();
  }

  @Override
  public void close() {
    store.close();
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    return store.shutdown();
  }
}
