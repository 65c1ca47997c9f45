package io.quorate.replication.training.core;

import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.ReplicaVector;
import io.quorate.replication.training.ReplicaVector.Precision;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.codec.BFloat16Codec;
import io.quorate.replication.training.codec.BucketKernels;
import io.quorate.replication.training.optimizer.ElementwiseOptimizer.Update;
import io.quorate.replication.training.optimizer.UnreachedTensorFilter;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

/** A replica of a {@link GradientFunction} and the Java optimizers. */
public final class ArrayReplica<B> implements Replica<B> {
  private final ParameterLayout layout;
  private final float[] initial;
  private final GradientFunction<B> function;
  private final ModelTraits traits;
  private final UnreachedTensorFilter unreached;

  /** The parameters, and the slots that were needed so far. */
  private final List<float[]> state = new ArrayList<>();

  public ArrayReplica(ParameterLayout layout, float[] initial, GradientFunction<B> function) {
    this.layout = Objects.requireNonNull(layout, "layout");
    this.initial = Objects.requireNonNull(initial, "initial").clone();
    this.function = Objects.requireNonNull(function, "function");
    if (initial.length != layout.size()) {
      throw new IllegalArgumentException(
          "initial must have the layout's " + layout.size() + " values, had " + initial.length);
    }
    this.traits = ModelTraits.of(function);
    this.unreached =
        new UnreachedTensorFilter(
            TensorLengthCodec.decode(traits.tensors(), initial.length), false);
    restore(List.of());
  }

  /** The facts that the gradient function states. */
  public ModelTraits traits() {
    return traits;
  }

  @Override
  public ParameterLayout layout() {
    return layout;
  }

  @Override
  public String frozenDigest() {
    return traits.frozen();
  }

  @Override
  public Gradient gradient(B batch, StepContext context) throws Exception {
    float[] sum = new float[initial.length];
    Loss loss = GradientWriter.write(function, vector(0), batch, sum, context);
    return new Gradient(loss, new ArrayVector(sum));
  }

  @Override
  public void apply(ReplicaVector total, double weight, Optimizer optimizer, long step) {
    float[][] slots =
        IntStream.rangeClosed(1, optimizer.slots()).mapToObj(this::vector).toArray(float[][]::new);
    Update update = new Update(vector(0), valuesOf(total), weight, slots, step);
    new StepReducer(GradientCodec.dense(), optimizer, VectorBlockRunner.IN_ORDER)
        .apply(unreached.applyTo(optimizer, update), update);
  }

  private float[] vector(int index) {
    while (state.size() <= index) {
      state.add(new float[initial.length]);
    }
    return state.get(index);
  }

  @Override
  public List<ReplicaVector> snapshot(int slots) {
    return IntStream.rangeClosed(0, slots)
        .<ReplicaVector>mapToObj(index -> new ArrayVector(vector(index).clone()))
        .toList();
  }

  @Override
  public void restore(List<ReplicaVector> vectors) {
    state.clear();
    vectors.forEach(vector -> state.add(valuesOf(vector).clone()));
    if (state.isEmpty()) {
      state.add(initial.clone());
    }
  }

  @Override
  public ReplicaVector newVector() {
    return new ArrayVector(new float[initial.length]);
  }

  @Override
  public void close() {}

  private static float[] valuesOf(ReplicaVector vector) {
    if (vector instanceof ArrayVector own) {
      return own.values;
    }
    throw new IllegalArgumentException("vector must belong to this replica, was " + vector);
  }

  private static final class ArrayVector implements ReplicaVector {
    private final float[] values;

    ArrayVector(float[] values) {
      this.values = values;
    }

    @Override
    public long size() {
      return values.length;
    }

    @Override
    public void add(ReplicaVector other) {
      float[] its = valuesOf(other);
      for (int i = 0; i < values.length; i++) {
        values[i] += its[i];
      }
    }

    @Override
    public void add(long from, Precision precision, MemorySegment bucket) {
      BucketKernels.add(bucket, precision, values, Math.toIntExact(from));
    }

    @Override
    public void read(long from, Precision precision, MemorySegment bucket) {
      BucketKernels.fill(bucket, precision, values, Math.toIntExact(from));
    }

    @Override
    public void write(long from, Precision precision, MemorySegment bucket) {
      BucketKernels.copy(bucket, precision, values, Math.toIntExact(from));
    }

    @Override
    public void round(long from, long count) {
      for (int i = Math.toIntExact(from), end = Math.toIntExact(from + count); i < end; i++) {
        values[i] = BFloat16Codec.round(values[i]);
      }
    }

    @Override
    public void close() {}
  }
}
