package io.quorate.examples.inference;

import ai.onnxruntime.OrtException;
import io.quorate.examples.inference.SpringServer.Request;
import io.quorate.examples.inference.SpringServer.Values;
import java.io.IOException;
import java.nio.FloatBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/**
 * A peer like {@link SpringServer} that batches: one thread for each core computes the requests
 * that are waiting. All requests have the same number of rows.
 */
@RestController
@EnableAutoConfiguration
public class BatchingSpringServer {
  private record Waiting(Values input, CompletableFuture<float[]> output) {}

  /** Bounded by the number of Tomcat's threads. */
  private final BlockingQueue<Waiting> queue = new LinkedBlockingQueue<>();

  private final BareRuntime runtime;

  BatchingSpringServer(@Value("${model}") String file) throws OrtException {
    runtime = new BareRuntime(file);
    for (int i = 0; i < Runtime.getRuntime().availableProcessors(); i++) {
      Thread thread = new Thread(this::computeBatches, "batcher-" + i);
      thread.setDaemon(true);
      thread.start();
    }
  }

  @PostMapping("/v2/models/ranker/infer")
  Map<String, Object> infer(@RequestBody Request request) {
    Waiting waiting = new Waiting(request.inputs().get(0), new CompletableFuture<>());
    queue.add(waiting);
    float[] y = waiting.output().join();
    long rows = waiting.input().shape()[0];
    Values output = new Values("y", new long[] {rows, y.length / rows}, "FP32", y);
    return Map.of("model_name", "ranker", "outputs", List.of(output));
  }

  private void computeBatches() {
    try {
      while (true) {
        List<Waiting> batch = new ArrayList<>(List.of(queue.take()));
        queue.drainTo(batch, BareRuntime.BATCH_ROWS / (int) batch.get(0).input().shape()[0] - 1);
        compute(batch);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void compute(List<Waiting> batch) {
    try {
      FloatBuffer outputs =
          runtime.run(
              batch.stream().map(each -> each.input().data()).toList(),
              (int) batch.get(0).input().shape()[1]);
      int width = outputs.remaining() / batch.size();
      for (Waiting waiting : batch) {
        float[] row = new float[width];
        outputs.get(row);
        waiting.output().complete(row);
      }
    } catch (OrtException | RuntimeException e) {
      batch.forEach(waiting -> waiting.output().completeExceptionally(e));
    }
  }

  /** Takes the model's file, and prints the port once it listens. */
  public static void main(String[] arguments) throws IOException {
    SpringServer.serve(BatchingSpringServer.class, "--model=" + arguments[0]);
  }
}
