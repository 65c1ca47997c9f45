package io.quorate.onnx;

import ai.onnxruntime.OnnxSequence;
import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OnnxValue;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtLoggingLevel;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.TensorInfo;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.lang.reflect.Array;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a session of the runtime, and returns the working memory that its arena no longer needs. The
 * arena frees only blocks that are entirely unused, and never its first block. Thread-safe.
 */
final class ArenaSession implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);
  private static final int SAMPLE_ROWS = 2;

  /** The other variable dimensions of the sample. The usual strides of a network divide it. */
  private static final int SAMPLE_LENGTH = 64;

  private final OrtEnvironment runtime;
  private final OrtSession session;
  private final Map<String, TensorInfo> inputs;
  private final ArenaShrinkScheduler memory =
      new ArenaShrinkScheduler(RealTime.clock(), RealTime.timer(), this::shrink);

  /** Shared by runs. Held alone to close the session, and to find all blocks unused. */
  private final ReadWriteLock use = new ReentrantReadWriteLock();

  /** Guarded by {@link #use}. */
  private boolean isClosed;

  /** A small input with valid shapes; null before the first run. */
  private volatile Tensors sample;

  /** True once a run has succeeded with elements, so that the arena has its first block. */
  private volatile boolean hasFirstBlock;

  ArenaSession(OrtEnvironment runtime, OrtSession session, Map<String, TensorInfo> inputs) {
    this.runtime = runtime;
    this.session = session;
    this.inputs = inputs;
  }

  /** Computes the named outputs. */
  Tensors compute(OnnxBatchRun run, Tensors input, Set<String> outputs, boolean keepsHalves) {
    long beganNanos = RealTime.clock().getAsLong();
    long elements = elements(input);
    use.readLock().lock();
    try {
      if (!hasFirstBlock) {
        allocateFirstBlock(run.options(), input);
      }
      try (NativeInputs given = new NativeInputs();
          OrtSession.Result result = session.run(given.of(input), outputs, run.options())) {
        if (!hasFirstBlock && elements > 0) {
          hasFirstBlock = true;
        }
        return copy(result, keepsHalves);
      }
    } catch (OrtException e) {
      throw run.translate(e);
    } finally {
      use.readLock().unlock();
      memory.afterRun(elements, input.rows(), beganNanos);
    }
  }

  /** Computes a small part of a large first input, so that the permanent block is small. */
  private void allocateFirstBlock(OrtSession.RunOptions options, Tensors input)
      throws OrtException {
    TreeMap<String, Tensor> parts = new TreeMap<>();
    input.byName().forEach((name, all) -> parts.put(name, shortened(all, inputs.get(name))));
    sample = new Tensors(parts);
    if (elements(input) > 4 * elements(sample)) {
      runSample(options);
    }
  }

  /** The first elements of a tensor, with short variable dimensions. */
  private static Tensor shortened(Tensor tensor, TensorInfo info) {
    long[] declared = info.getShape();
    long[] shape = tensor.shape();
    int count = 1;
    for (int i = 0; i < shape.length; i++) {
      if (i >= declared.length || declared[i] < 0) {
        shape[i] = Math.min(shape[i], i == 0 ? SAMPLE_ROWS : SAMPLE_LENGTH);
      }
      count *= (int) shape[i];
    }
    Object values = Array.newInstance(tensor.values().getClass().getComponentType(), count);
    System.arraycopy(tensor.values(), 0, values, 0, count);
    return Tensor.of(values, shape);
  }

  /** Runs the sample for its effect on the arena, which a failed run has too. */
  private void runSample(OrtSession.RunOptions options) throws OrtException {
    options.setLogLevel(OrtLoggingLevel.ORT_LOGGING_LEVEL_FATAL);
    try (NativeInputs given = new NativeInputs()) {
      session.run(given.of(sample), options).close();
    } catch (OrtException e) {
      log.trace("run for the arena ended early", e);
    }
    options.setLogLevel(OrtLoggingLevel.ORT_LOGGING_LEVEL_WARNING);
  }

  /** Shrinks the arena by a run that is terminated in advance, since only a run can shrink it. */
  private boolean shrink(long waitNanos) {
    boolean isAlone = awaitRuns(waitNanos);
    Lock held = isAlone ? use.writeLock() : use.readLock();
    if (!isAlone) {
      held.lock();
    }
    try (OrtSession.RunOptions options = new OrtSession.RunOptions()) {
      if (!isClosed && sample != null) {
        options.addRunConfigEntry("memory.enable_memory_arena_shrinkage", "cpu:0");
        options.setTerminate(true);
        runSample(options);
      }
    } catch (OrtException e) {
      log.warn("working memory not returned", e);
    } finally {
      held.unlock();
    }
    return isAlone;
  }

  private boolean awaitRuns(long nanos) {
    try {
      return nanos > 0 && use.writeLock().tryLock(nanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private static long elements(Tensors input) {
    long total = 0;
    for (Tensor tensor : input.byName().values()) {
      total += Array.getLength(tensor.values());
    }
    return total;
  }

  private static Tensors copy(OrtSession.Result result, boolean keepsHalves) throws OrtException {
    OutputSizeLimit.OF_HEAP.check(tensorBytes(result));
    TreeMap<String, Tensor> answers = new TreeMap<>();
    for (Map.Entry<String, OnnxValue> output : result) {
      answers.put(
          output.getKey(),
          output.getValue() instanceof OnnxSequence maps
              ? ZipMapConverter.matrix(maps)
              : OrtTensorConverter.fromOrt((OnnxTensor) output.getValue(), keepsHalves));
    }
    return new Tensors(answers);
  }

  /** The heap memory that the tensors among the outputs would take. */
  private static long tensorBytes(OrtSession.Result result) {
    long total = 0;
    for (Map.Entry<String, OnnxValue> output : result) {
      if (output.getValue() instanceof OnnxTensor tensor) {
        TensorInfo info = tensor.getInfo();
        total += OutputSizeLimit.bytes(OrtTensorConverter.typeOf(info), info.getShape());
      }
    }
    return total;
  }

  /** Waits for running computations. May be called twice. */
  @Override
  public void close() {
    use.writeLock().lock();
    try {
      if (!isClosed) {
        isClosed = true;
        close(session);
        NativeMemoryMeter.trim();
      }
    } finally {
      use.writeLock().unlock();
    }
  }

  /** Closes a session unless it is null. */
  static void close(OrtSession session) {
    if (session != null) {
      try {
        session.close();
      } catch (OrtException e) {
        throw new IllegalStateException("a session was closed twice", e);
      }
    }
  }

  /** The inputs of one run in native memory. */
  private final class NativeInputs implements AutoCloseable {
    private final Map<String, OnnxTensor> tensors = new LinkedHashMap<>();

    Map<String, OnnxTensor> of(Tensors input) throws OrtException {
      for (Map.Entry<String, Tensor> entry : input.byName().entrySet()) {
        String name = entry.getKey();
        tensors.put(
            name, OrtTensorConverter.toOrt(runtime, entry.getValue(), inputs.get(name).type));
      }
      return tensors;
    }

    @Override
    public void close() {
      tensors.values().forEach(OnnxTensor::close);
    }
  }
}
