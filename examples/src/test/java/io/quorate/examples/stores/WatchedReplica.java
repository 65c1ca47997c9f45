package io.quorate.examples.stores;

import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.ReplicaVector;
import io.quorate.replication.training.ReplicaVector.Precision;
import io.quorate.replication.training.StepContext;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * A replica on arrays that counts its calls and vectors, and records each breach of the library's
 * promises. Its gradients depend on the parameters, and their sum on the order of the additions.
 */
final class WatchedReplica implements Replica<Long> {
  /** The calls before which a test may inject a fault. */
  enum Call {
    GRADIENT,
    APPLY,
    SNAPSHOT,
    RESTORE,
    READ,
    WRITE,
    ADD,
    ADD_BUCKET
  }

  /** The batch is the number of its step and shard. */
  static final BatchSource<Long> BATCHES =
      new BatchSource<>() {
        @Override
        public Long batch(long epoch, long step, int shard, int shards) {
          return (7 * epoch + step) * shards + shard;
        }

        @Override
        public long stepsPerEpoch() {
          return 7;
        }
      };

  static final GradientFunction<Long> GRADIENTS =
      (parameters, batch, sum, context) -> {
        SplittableRandom random = new SplittableRandom(batch);
        for (int i = 0; i < sum.length; i++) {
          sum[i] += parameters[i] - (float) random.nextDouble(-3, 3);
        }
        return new Loss(sum[0] * sum[0], 1);
      };

  final List<String> breaches = new CopyOnWriteArrayList<>();
  final AtomicLong bucketBytes = new AtomicLong();
  private final Set<Watched> open = ConcurrentHashMap.newKeySet();
  private final Map<Call, Integer> calls = new ConcurrentHashMap<>();
  private final List<Arena> arenas = new CopyOnWriteArrayList<>();
  private final Replica<Long> arrays;
  private final Consumer<Call> before;

  /** Added to one parameter in each step, as by a faulty device. */
  volatile float drift;

  /** The step of the newest call of {@link #apply}. */
  volatile long step;

  WatchedReplica(float[] initial, Consumer<Call> before) {
    this.arrays = Replica.onArrays(ParameterLayout.of("w", initial.length), initial, GRADIENTS);
    this.before = before;
  }

  int calls(Call call) {
    return calls.getOrDefault(call, 0);
  }

  /** The number of steps that this replica has taken since it created its oldest open vector. */
  int ageOfOldestVector() {
    return open.stream()
        .mapToInt(vector -> calls(Call.APPLY) - vector.appliedBefore)
        .max()
        .orElse(0);
  }

  int openVectors() {
    return open.size();
  }

  boolean hasBuckets() {
    return arenas.stream().anyMatch(arena -> arena.scope().isAlive());
  }

  private void enter(Call call) {
    calls.merge(call, 1, Integer::sum);
    before.accept(call);
  }

  @Override
  public ParameterLayout layout() {
    return arrays.layout();
  }

  @Override
  public void check(Optimizer optimizer) {
    if (optimizer.description().startsWith("nesterov")) {
      throw new IllegalArgumentException("this device has no Nesterov momentum");
    }
  }

  @Override
  public Gradient gradient(Long batch, StepContext context) throws Exception {
    enter(Call.GRADIENT);
    Gradient gradient = arrays.gradient(batch, context);
    return new Gradient(gradient.loss(), new Watched(gradient.sum()));
  }

  @Override
  public void apply(ReplicaVector total, double weight, Optimizer optimizer, long step) {
    this.step = step;
    enter(Call.APPLY);
    arrays.apply(inner(total), weight, optimizer, step);
    if (drift != 0) {
      List<ReplicaVector> state = arrays.snapshot(optimizer.slots());
      MemorySegment bucket = MemorySegment.ofArray(new float[] {drift});
      state.getFirst().add(0, Precision.FLOAT32, bucket);
      arrays.restore(state);
    }
  }

  @Override
  public List<ReplicaVector> snapshot(int slots) {
    enter(Call.SNAPSHOT);
    return arrays.snapshot(slots).stream().<ReplicaVector>map(Watched::new).toList();
  }

  @Override
  public void restore(List<ReplicaVector> state) {
    enter(Call.RESTORE);
    arrays.restore(state.stream().map(WatchedReplica::inner).toList());
  }

  @Override
  public ReplicaVector newVector() {
    return new Watched(arrays.newVector());
  }

  @Override
  public MemorySegment allocateBucket(long bytes, Arena arena) {
    arenas.add(arena);
    bucketBytes.addAndGet(bytes);
    return arrays.allocateBucket(bytes, arena);
  }

  @Override
  public void close() {}

  private static ReplicaVector inner(ReplicaVector vector) {
    return ((Watched) vector).open();
  }

  private final class Watched implements ReplicaVector {
    private final ReplicaVector values;
    private final int appliedBefore = calls(Call.APPLY);
    private volatile boolean closed;

    Watched(ReplicaVector values) {
      this.values = values;
      open.add(this);
    }

    ReplicaVector open() {
      if (closed) {
        breaches.add("a closed vector was used");
      }
      return values;
    }

    @Override
    public long size() {
      return open().size();
    }

    @Override
    public void add(ReplicaVector other) {
      enter(Call.ADD);
      open().add(inner(other));
    }

    @Override
    public void add(long from, Precision precision, MemorySegment bucket) {
      enter(Call.ADD_BUCKET);
      open().add(from, precision, bucket);
    }

    @Override
    public void read(long from, Precision precision, MemorySegment bucket) {
      enter(Call.READ);
      open().read(from, precision, bucket);
    }

    @Override
    public void write(long from, Precision precision, MemorySegment bucket) {
      enter(Call.WRITE);
      open().write(from, precision, bucket);
    }

    @Override
    public void close() {
      open().close();
      closed = true;
      open.remove(this);
    }
  }
}
