package io.quorate.replication.training.node;

import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.ShardInfo;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.JobDescription;
import io.quorate.replication.training.core.OptimizerTuning;
import io.quorate.replication.training.core.RunProvenance;
import io.quorate.replication.training.core.ShardSumTree;
import io.quorate.replication.training.core.StateAdapter;
import io.quorate.replication.training.core.TrainingState;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * The state of a job as the shards of a checkpoint: {@code parameters}, {@code slot-N} and {@code
 * residual-N}, each a vector of big-endian floats, and without lock step {@code clocks}, a
 * big-endian int64 for each shard. The metadata names the job. From release 0.2 on, {@code data}
 * describes the training data in UTF-8, if the workers did so; release 0.1 ignores it. A job whose
 * optimizer has changed also has the shard {@code tuning}: see {@link OptimizerTuning}. A job on a
 * cluster adds the shard {@code lineage}: see {@link RunProvenance}. The shard {@code order}, with
 * the single byte 1, marks a run whose {@link ShardSumTree} is not chained; 0.3.0 ignores it. The
 * shard {@code skips}, with the same byte, marks a run that skips tensors without a gradient.
 *
 * <p>Before the end of a numbered run that keeps its best checkpoint, the lineage has the entry
 * {@code unfinished.since}: no run from that number on has finished. Users do not see the entry. A
 * shard of its own would keep 0.4.0 from resuming with other settings.
 */
public final class StateShardCodec {
  private static final String JOB = "job";
  static final String OPTIMIZER = "optimizer";
  private static final String CLOCKS = "clocks";
  private static final String DATA = "data";
  private static final String LINEAGE = "lineage";
  static final String ORDER = "order";
  static final String SKIPS = "skips";
  private static final String TUNING = "tuning";
  private static final String SLOT = "slot-";
  private static final String RESIDUAL = "residual-";
  private static final String UNFINISHED = "unfinished.since";

  /** The shard that contains the model. */
  public static final String PARAMETERS = "parameters";

  private StateShardCodec() {}

  /** The name of the model in a training checkpoint; empty for other checkpoints. */
  public static Optional<String> modelOf(CheckpointInfo checkpoint) {
    return setting(checkpoint, "model");
  }

  /** The name of the job in a training checkpoint; empty for other checkpoints. */
  public static Optional<String> jobOf(CheckpointInfo checkpoint) {
    return setting(checkpoint, "job");
  }

  /**
   * The newest checkpoint of {@code job}, since other jobs may use the same store. If there is none
   * of this job, the newest one of all, which the caller then rejects.
   */
  public static CompletableFuture<Optional<CheckpointInfo>> newestOf(
      CheckpointStore store, String job) {
    return store
        .latest()
        .thenCompose(newest ->
            newest.isEmpty() || jobOf(newest.get()).equals(Optional.of(job))
                ? CompletableFuture.completedFuture(newest)
                : store.latestOf(job).thenApply(own -> own.or(() -> newest)));
  }

  private static Optional<String> setting(CheckpointInfo checkpoint, String name) {
    return Optional.ofNullable(checkpoint.metadata().get(JOB))
        .flatMap(JobDescription::parse)
        .map(settings -> settings.get(name));
  }

  static Map<String, String> metadata(TrainingOptions options, Optimizer optimizer) {
    return Map.of(
        JOB, options.job() + " " + JobDescription.of(options), OPTIMIZER, optimizer.description());
  }

  /** Marks a state whose tuning earlier releases would ignore, so that they refuse it instead. */
  static Map<String, String> metadataOf(TrainingState state, Map<String, String> settings) {
    Map<String, String> metadata = new TreeMap<>(settings);
    if (!state.tuning().equals(OptimizerTuning.NONE)) {
      metadata.put(TUNING, "1");
    }
    return metadata;
  }

  /**
   * The shards of a state.
   *
   * @param data describes the training data; empty if it is unknown
   */
  static Map<String, ShardSource> shards(TrainingState state, String data) {
    Map<String, ShardSource> shards = new TreeMap<>();
    if (!data.isEmpty()) {
      shards.put(DATA, out -> out.write(data.getBytes(StandardCharsets.UTF_8)));
    }
    vectors(state).forEach((name, vector) -> shards.put(name, out -> write(vector, out)));
    if (!state.tuning().equals(OptimizerTuning.NONE)) {
      shards.put(TUNING, ShardSource.of(state.tuning().encode()));
    }
    if (state.clocks().length > 0) {
      ByteWriter clocks = new ByteWriter();
      for (long clock : state.clocks()) {
        clocks.int64(clock);
      }
      shards.put(CLOCKS, out -> out.write(clocks.toByteArray()));
    }
    return shards;
  }

  /** The shard of a vector of a {@link io.quorate.replication.training.Replica}'s state. */
  static String nameOf(int vector) {
    return vector == 0 ? PARAMETERS : SLOT + (vector - 1);
  }

  /**
   * The number of vectors that a replica takes from {@code checkpoint}. As in {@link StateAdapter},
   * an optimizer of another kind begins with zeros.
   *
   * @throws TrainingException if one of them has another size
   */
  static int usableVectors(CheckpointInfo checkpoint, Optimizer optimizer, long size) {
    int saved = 1;
    while (has(checkpoint, nameOf(saved))) {
      saved++;
    }
    String itsOptimizer = checkpoint.metadata().get(OPTIMIZER);
    boolean keepsSlots =
        saved == 1 + optimizer.slots()
            && StateAdapter.isSameKind(itsOptimizer, optimizer.description());
    int count = keepsSlots ? saved : 1;
    for (int i = 0; i < count; i++) {
      requireLength(checkpoint, nameOf(i), entries(checkpoint, nameOf(i)), size);
    }
    return count;
  }

  private static void requireLength(
      CheckpointInfo checkpoint, String name, long entries, long expected) {
    if (entries != expected) {
      String found = " has " + entries + " entries in " + name;
      throw new TrainingException(
          "checkpoint " + checkpoint.id() + found + ", expected " + expected);
    }
  }

  private static void write(float[] vector, OutputStream out) throws IOException {
    for (byte[] chunk : TrainingState.chunks(vector)) {
      out.write(chunk);
    }
  }

  /** Reads one shard that is a vector. */
  public static CompletableFuture<float[]> vector(
      CheckpointStore store, CheckpointInfo checkpoint, String name) {
    VectorOutput out = new VectorOutput(Math.toIntExact(entries(checkpoint, name)));
    return store.read(checkpoint, name, out).thenApply(done -> out.values());
  }

  private static long entries(CheckpointInfo checkpoint, String name) {
    return checkpoint.shards().stream()
        .filter(shard -> shard.name().equals(name))
        .mapToLong(shard -> shard.bytes() / Float.BYTES)
        .sum();
  }

  static Map<String, ShardSource> withRun(
      Map<String, ShardSource> shards, RunProvenance lineage, ShardSumTree order, boolean skips) {
    Map<String, ShardSource> all = new TreeMap<>(shards);
    if (skips) {
      all.put(SKIPS, ShardSource.of(new byte[] {1}));
    }
    if (!order.chained()) {
      all.put(ORDER, ShardSource.of(new byte[] {1}));
    }
    if (!lineage.equals(RunProvenance.NONE)) {
      all.put(LINEAGE, ShardSource.of(lineage.encode()));
    }
    return all;
  }

  /** Adds the mark that no run from the number {@code run} on has finished. */
  static RunProvenance markUnfinished(RunProvenance lineage, long run) {
    Map<String, String> entries = new TreeMap<>(lineage.entries());
    entries.put(UNFINISHED, Long.toString(run));
    return new RunProvenance(entries);
  }

  /** The number in the mark of {@link #markUnfinished}; empty if there is no such mark. */
  static CompletableFuture<Optional<Long>> unfinishedSince(
      CheckpointStore store, CheckpointInfo checkpoint) {
    return markedLineageOf(store, checkpoint)
        .thenApply(
            lineage -> Optional.ofNullable(lineage.entries().get(UNFINISHED)).map(Long::valueOf));
  }

  /** The lineage of {@code checkpoint}, which is empty if it has none. */
  public static CompletableFuture<RunProvenance> lineageOf(
      CheckpointStore store, CheckpointInfo checkpoint) {
    return markedLineageOf(store, checkpoint)
        .thenApply(lineage -> {
          Map<String, String> entries = new TreeMap<>(lineage.entries());
          entries.remove(UNFINISHED);
          return new RunProvenance(entries);
        });
  }

  private static CompletableFuture<RunProvenance> markedLineageOf(
      CheckpointStore store, CheckpointInfo checkpoint) {
    return has(checkpoint, LINEAGE)
        ? bytes(store, checkpoint, LINEAGE).thenApply(RunProvenance::decode)
        : CompletableFuture.completedFuture(RunProvenance.NONE);
  }

  /** The description of the data that {@code checkpoint} was trained with; empty if unknown. */
  static CompletableFuture<String> dataOf(CheckpointStore store, CheckpointInfo checkpoint) {
    return has(checkpoint, DATA)
        ? bytes(store, checkpoint, DATA).thenApply(text -> new String(text, StandardCharsets.UTF_8))
        : CompletableFuture.completedFuture("");
  }

  static boolean has(CheckpointInfo checkpoint, String name) {
    return checkpoint.shards().stream().anyMatch(shard -> shard.name().equals(name));
  }

  private static CompletableFuture<byte[]> bytes(
      CheckpointStore store, CheckpointInfo checkpoint, String name) {
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    return store.read(checkpoint, name, content).thenApply(read -> content.toByteArray());
  }

  /**
   * Reads the state from {@code checkpoint}; without its vectors if {@code like} has none.
   *
   * @param adapt whether other settings are accepted if job and model are the same
   * @return fails with {@link TrainingException} if the checkpoint belongs to another job, model or
   *     optimizer
   */
  static CompletableFuture<TrainingState> read(
      CheckpointStore store,
      CheckpointInfo checkpoint,
      Map<String, String> expected,
      boolean adapt,
      TrainingState like) {
    Map<String, String> settings = new TreeMap<>(checkpoint.metadata());
    settings.remove(TUNING);
    settings.remove(JobRun.KEY);
    boolean same = settings.equals(expected);
    if (!same && !(adapt && isSameModel(settings, expected))) {
      return CompletableFuture.failedFuture(
          new TrainingException(refusal(checkpoint, expected, adapt)));
    }
    SortedMap<String, ByteArrayOutputStream> contents = new TreeMap<>();
    SortedMap<String, float[]> vectors = new TreeMap<>();
    CompletableFuture<Void> all = CompletableFuture.completedFuture(null);
    Set<String> names = new TreeSet<>(same ? shards(like, "").keySet() : Set.of());
    checkpoint.shards().stream()
        .map(ShardInfo::name)
        .filter(name -> same ? name.equals(TUNING) : isState(name))
        .forEach(names::add);
    for (String name : names) {
      if (name.equals(CLOCKS) || name.equals(TUNING)) {
        contents.put(name, new ByteArrayOutputStream());
        all = all.thenCompose(done -> store.read(checkpoint, name, contents.get(name)));
      } else {
        all =
            all.thenCompose(done ->
                    like.parameters().length == 0
                        ? CompletableFuture.completedFuture(new float[0])
                        : vector(store, checkpoint, name))
                .thenAccept(vector -> vectors.put(name, vector));
      }
    }
    return all.thenApply(done -> {
      StateAdapter.Saved saved = saved(checkpoint, contents, vectors, like);
      return same ? state(saved) : StateAdapter.adapt(saved, expected.get(OPTIMIZER), like);
    });
  }

  private static boolean isState(String shard) {
    return Set.of(PARAMETERS, CLOCKS, TUNING).contains(shard)
        || shard.startsWith(SLOT)
        || shard.startsWith(RESIDUAL);
  }

  private static boolean isSameModel(Map<String, String> saved, Map<String, String> expected) {
    return saved.keySet().equals(expected.keySet())
        && JobDescription.isSameModel(saved.get(JOB), expected.get(JOB));
  }

  private static String refusal(
      CheckpointInfo checkpoint, Map<String, String> expected, boolean adapt) {
    Map<String, String> saved = new TreeMap<>(checkpoint.metadata());
    saved.remove(JobRun.KEY);
    String differences = JobDescription.differences(saved.getOrDefault(JOB, ""), expected.get(JOB));
    String optimizer = saved.getOrDefault(OPTIMIZER, "none");
    if (!optimizer.equals(expected.get(OPTIMIZER))) {
      differences +=
          (differences.isEmpty() ? "" : "; ")
              + "optimizer "
              + optimizer
              + " there, "
              + expected.get(OPTIMIZER)
              + " here";
    }
    boolean adaptable = !adapt && isSameModel(saved, expected);
    return "checkpoint "
        + checkpoint.id()
        + " is of another job: "
        + saved
        + ", expected "
        + new TreeMap<>(expected)
        + (differences.isEmpty() ? "" : "; differs in " + differences)
        + (adaptable
            ? "; MasterBuilder.acceptOtherSettings() resumes from it anyway"
            : "; to begin a new job, use another directory for its checkpoints");
  }

  private static StateAdapter.Saved saved(
      CheckpointInfo checkpoint,
      Map<String, ByteArrayOutputStream> contents,
      SortedMap<String, float[]> vectors,
      TrainingState like) {
    ByteArrayOutputStream saved = contents.get(CLOCKS);
    long[] clocks = saved == null ? new long[0] : clocks(checkpoint, saved.toByteArray(), like);
    ByteArrayOutputStream tuning = contents.get(TUNING);
    int length = like.parameters().length;
    vectors.forEach((name, vector) -> requireLength(checkpoint, name, vector.length, length));
    return new StateAdapter.Saved(
        checkpoint.step(),
        checkpoint.metadata().get(OPTIMIZER),
        vectors.get(PARAMETERS),
        numbered(vectors, SLOT),
        numbered(vectors, RESIDUAL),
        clocks,
        tuning == null ? OptimizerTuning.NONE : OptimizerTuning.decode(tuning.toByteArray()));
  }

  private static List<float[]> numbered(SortedMap<String, float[]> vectors, String prefix) {
    List<float[]> found = new ArrayList<>();
    for (int i = 0; vectors.containsKey(prefix + i); i++) {
      found.add(vectors.get(prefix + i));
    }
    return found;
  }

  private static TrainingState state(StateAdapter.Saved saved) {
    long[] clocks = saved.clocks();
    return new TrainingState(
        clocks.length > 0 ? Arrays.stream(clocks).sum() : saved.step(),
        saved.parameters(),
        saved.slots().toArray(float[][]::new),
        saved.residuals().toArray(float[][]::new),
        clocks,
        saved.tuning());
  }

  private static long[] clocks(CheckpointInfo checkpoint, byte[] content, TrainingState like) {
    long[] clocks =
        new long[like.clocks().length > 0 ? like.clocks().length : content.length / Long.BYTES];
    if (content.length != Long.BYTES * clocks.length) {
      throw new TrainingException(
          "checkpoint "
              + checkpoint.id()
              + " has "
              + content.length
              + " bytes of clocks, expected "
              + Long.BYTES * clocks.length);
    }
    ByteBuffer.wrap(content).asLongBuffer().get(clocks);
    return clocks;
  }

  private static SortedMap<String, float[]> vectors(TrainingState state) {
    SortedMap<String, float[]> vectors = new TreeMap<>();
    vectors.put(PARAMETERS, state.parameters());
    for (int i = 0; i < state.slots().length; i++) {
      vectors.put(SLOT + i, state.slots()[i]);
    }
    for (int i = 0; i < state.residuals().length; i++) {
      vectors.put(RESIDUAL + i, state.residuals()[i]);
    }
    return vectors;
  }
}
