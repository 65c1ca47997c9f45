package io.quorate.onnx;

import ai.onnxruntime.OnnxJavaType;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.serving.BatchOptions;
import io.quorate.resilience.serving.Batcher;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;

/**
 * Serves one model of rows of floats: a target for a {@code LoadBalancer}. Requests that arrive
 * while the model is busy are computed together. {@link #load} replaces the model between two
 * batches, so no request fails. Thread-safe.
 *
 * <p>Uses the first input and the first output of the model. For other models, use {@link
 * OnnxModel}.
 *
 * <p>A replica computes on one core, and up to 4,096 requests may wait. {@code load} refuses a
 * model that fails on a test input of all ones. A replica takes no declaration of independent rows;
 * use an {@link OnnxModel} in a {@code Batcher} for that.
 */
public final class OnnxReplica implements AutoCloseable {
  private static final int MAX_WAITING = 4_096;

  /** A model as a function of rows. */
  private record Rows(String name, OnnxModel model, String input, String output)
      implements Model<float[], float[]> {
    static Rows of(String name, OnnxModel model) {
      String input = model.inputNames().get(0);
      String output = model.outputNames().get(0);
      boolean fits =
          model.inputNames().size() == 1
              && model.input(input).getShape().length == 2
              && model.input(input).type == OnnxJavaType.FLOAT
              && model.output(output).type() == Tensor.Type.FP32;
      if (!fits) {
        String found =
            model.inputNames().stream()
                    .map(each -> each + " " + OrtTensorConverter.text(model.input(each)))
                    .toList()
                + " and "
                + output
                + " "
                + model.output(output).type()
                + model.output(output).shape();
        model.close();
        throw new IllegalArgumentException(
            "replica "
                + name
                + " takes models of rows of floats; this one has "
                + found
                + ". Use OnnxModel instead");
      }
      return new Rows(name, model, input, output).tried();
    }

    /** Refuses a model that cannot answer a single row, before it replaces one that can. */
    private Rows tried() {
      long width = model.input(input).getShape()[1];
      float[] ones = new float[Math.toIntExact(Math.max(1, width))];
      Arrays.fill(ones, 1);
      try {
        model.check(wrapped(ones));
        if (width > 0) {
          predict(List.of(ones));
        }
        return this;
      } catch (IllegalArgumentException | ModelFailure e) {
        model.close();
        throw new IllegalArgumentException(
            "replica " + name + " needs a model that answers a single row: " + e.getMessage(), e);
      }
    }

    @Override
    public List<float[]> predict(List<float[]> rows) {
      return predict(rows, new CompletableFuture<>());
    }

    @Override
    public List<float[]> predict(List<float[]> rows, CompletionStage<Void> abandoned) {
      return model.predict(rows.stream().map(this::wrapped).toList(), abandoned).stream()
          .map(answer -> answer.get(output).floats())
          .toList();
    }

    @Override
    public Optional<Signature> signature() {
      return model.signature();
    }

    private Tensors wrapped(float[] row) {
      return Tensors.of(input, Tensor.row(row));
    }

    @Override
    public void check(float[] row) {
      try {
        model.check(wrapped(row));
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException(
            "replica " + name + " cannot answer rows of " + row.length + ": " + e.getMessage(), e);
      }
    }

    @Override
    public void close() {
      model.close();
    }
  }

  private final String name;
  private final Batcher<float[], float[]> batcher;

  /** The newest model. Guarded by this object. */
  private Rows model;

  private OnnxReplica(String name, Rows model, int maxBatch) {
    if (maxBatch < 1) {
      model.close();
      throw new IllegalArgumentException("maxBatch must be at least 1, was " + maxBatch);
    }
    this.name = name;
    this.model = model;
    this.batcher =
        Batcher.of(
            "replica " + name,
            model,
            BatchOptions.defaults().withMaxRows(maxBatch).withMaxWaiting(MAX_WAITING));
  }

  /**
   * Serves {@code model}.
   *
   * @param maxBatch the largest number of rows that are computed together
   * @throws IllegalArgumentException if the runtime cannot read the model, or if the model does not
   *     take rows of floats
   */
  public static OnnxReplica open(String name, byte[] model, int maxBatch) {
    return new OnnxReplica(name, opened(name, () -> OnnxModel.open(model)), maxBatch);
  }

  /** Serves the model in a file; its weights may be in a second file. */
  public static OnnxReplica open(String name, Path model, int maxBatch) {
    return new OnnxReplica(name, opened(name, () -> OnnxModel.open(model)), maxBatch);
  }

  private interface Opening {
    OnnxModel open();
  }

  private static Rows opened(String name, Opening opening) {
    OnnxModel model;
    try {
      model = opening.open();
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("replica " + name + " " + e.getMessage(), e);
    }
    return Rows.of(name, model);
  }

  /**
   * Computes the model's answer for {@code row}. Fails with {@link RejectedExecutionException} if
   * too many requests wait or the replica is closed, and with {@link IllegalArgumentException} if
   * the row does not fit the model.
   */
  public CompletableFuture<float[]> predict(float[] row) {
    return predict(row, Deadline.none());
  }

  /** Like {@link #predict(float[])}, but skips the computation if the answer would be late. */
  public CompletableFuture<float[]> predict(float[] row, Deadline deadline) {
    CompletableFuture<float[]> computed = batcher.submit(row, deadline);
    CompletableFuture<float[]> answer = new CompletableFuture<>();
    computed.whenComplete((values, failure) -> {
      if (failure == null) {
        answer.complete(values);
      } else {
        answer.completeExceptionally(translated(failure));
      }
    });
    // A cancelled request is not computed.
    answer.whenComplete((values, failure) -> computed.cancel(false));
    return answer;
  }

  /** The exception type of earlier releases. */
  private static Throwable translated(Throwable failure) {
    Throwable cause =
        failure instanceof CompletionException && failure.getCause() != null
            ? failure.getCause()
            : failure;
    return cause instanceof RejectedException.LimitExceeded
        ? new RejectedExecutionException(cause.getMessage(), cause)
        : cause;
  }

  /**
   * Replaces the model. The future completes when the former model is closed; until then that model
   * answers the requests made before this call.
   *
   * @throws IllegalArgumentException as {@link #open}; the former model stays in use
   */
  public CompletableFuture<Void> load(byte[] model) {
    return replace(opened(name, () -> OnnxModel.open(model)));
  }

  /** Replaces the model with the one in a file. */
  public CompletableFuture<Void> load(Path model) {
    return replace(opened(name, () -> OnnxModel.open(model)));
  }

  private synchronized CompletableFuture<Void> replace(Rows next) {
    Rows former = model;
    model = next;
    return batcher
        .replace(next)
        .whenComplete((done, failure) -> (failure == null ? former : next).close())
        .exceptionallyCompose(failure -> CompletableFuture.failedFuture(translated(failure)));
  }

  /** Refuses waiting requests, and closes the model after its last batch. */
  @Override
  public synchronized void close() {
    Rows last = model;
    batcher.close();
    batcher.ended().thenRun(last::close);
  }

  @Override
  public String toString() {
    return name;
  }
}
