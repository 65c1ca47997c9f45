package io.quorate.examples.inference;

import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import io.quorate.onnx.TokenScorerModel;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.FloatBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/** Measures the rows a second that ONNX Runtime alone computes for {@link OverloadBenchmark}. */
public final class CapacityMeter {
  private static final long TURN_NANOS = 2_000_000_000L;

  private CapacityMeter() {}

  /** Takes the model's file. Prints a rate at the start, and for each line of the input. */
  public static void main(String[] arguments) throws Exception {
    OrtEnvironment runtime = OrtEnvironment.getEnvironment();
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try (OrtSession.SessionOptions options = new OrtSession.SessionOptions()) {
      options.setIntraOpNumThreads(1);
      try (OrtSession session = runtime.createSession(arguments[0], options)) {
        do {
          System.out.println(Math.round(rowsPerSecond(runtime, session)));
        } while (in.readLine() != null);
      }
    }
  }

  /** Computes each size of request equally often, one request at a time. */
  private static double rowsPerSecond(OrtEnvironment runtime, OrtSession session)
      throws OrtException {
    long beganNanos = System.nanoTime();
    long total = 0;
    while (System.nanoTime() - beganNanos < TURN_NANOS) {
      for (int rows : OverloadBenchmark.SIZES) {
        FloatBuffer values = FloatBuffer.wrap(OverloadBenchmark.tokens(rows));
        long[] shape = {rows, TokenScorerModel.TOKENS, 1};
        try (OnnxTensor input = OnnxTensor.createTensor(runtime, values, shape)) {
          session.run(Map.of("x", input)).close();
        }
        total += rows;
      }
    }
    return total * 1e9 / (System.nanoTime() - beganNanos);
  }
}
