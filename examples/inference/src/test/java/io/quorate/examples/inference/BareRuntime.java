package io.quorate.examples.inference;

import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import java.nio.FloatBuffer;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** ONNX Runtime without a server. Each call computes on its caller's thread. Thread-safe. */
final class BareRuntime implements AutoCloseable {
  /** The size of a full batch, as in the defaults of Quorate. */
  static final int BATCH_ROWS = 64;

  private final OrtEnvironment runtime = OrtEnvironment.getEnvironment();
  private final OrtSession session;

  BareRuntime(String file) throws OrtException {
    try (OrtSession.SessionOptions options = new OrtSession.SessionOptions()) {
      options.setIntraOpNumThreads(1);
      session = runtime.createSession(file, options);
    }
  }

  /** Computes one batch, and returns its outputs row after row. Requests have equal sizes. */
  FloatBuffer run(List<float[]> requests, int width) throws OrtException {
    try (OnnxTensor input = tensor(requests, width);
        OrtSession.Result result = session.run(Map.of("x", input))) {
      return ((OnnxTensor) result.get(0)).getFloatBuffer();
    }
  }

  /** The rate on all cores, with full batches that are ready in native memory. */
  double rowsPerSecond(float[] row, Duration duration)
      throws OrtException, InterruptedException, ExecutionException {
    int cores = Runtime.getRuntime().availableProcessors();
    ExecutorService threads = Executors.newFixedThreadPool(cores);
    try (OnnxTensor input = tensor(Collections.nCopies(BATCH_ROWS, row), row.length)) {
      long beganNanos = System.nanoTime();
      Callable<Long> loop =
          () -> {
            long rows = 0;
            for (; System.nanoTime() - beganNanos < duration.toNanos(); rows += BATCH_ROWS) {
              session.run(Map.of("x", input)).close();
            }
            return rows;
          };
      long total = 0;
      for (Future<Long> count : threads.invokeAll(Collections.nCopies(cores, loop))) {
        total += count.get();
      }
      return total * 1e9 / (System.nanoTime() - beganNanos);
    } finally {
      threads.shutdownNow();
    }
  }

  private OnnxTensor tensor(List<float[]> requests, int width) throws OrtException {
    FloatBuffer values = FloatBuffer.allocate(requests.size() * requests.get(0).length);
    requests.forEach(values::put);
    long[] shape = {values.capacity() / width, width};
    return OnnxTensor.createTensor(runtime, values.flip(), shape);
  }

  @Override
  public void close() throws OrtException {
    session.close();
  }
}
