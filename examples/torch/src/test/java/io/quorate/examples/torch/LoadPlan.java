package io.quorate.examples.torch;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * One measurement of the {@link LoadGenerator}.
 *
 * @param rate the random arrivals in a second. If it is negative, that many connections stay busy
 * @param invalidShare the share of requests that have an invalid index, and expect status 400
 * @param shift 0, or 1 for the control, which expects the next sample's answer
 * @param samples the valid requests, and then the invalid one
 * @param tolerance the largest Euclidean distance of a right answer
 */
record LoadPlan(
    double rate,
    double seconds,
    double invalidShare,
    int shift,
    List<Sample> samples,
    float tolerance) {
  record Sample(ByteBuffer request, float[] answer) {}

  /** Parses {@code RATE SECONDS INVALID SHIFT FILE}, with a file of {@code exports.py}. */
  static LoadPlan parse(String line) throws IOException {
    String[] words = line.split(" ", 5);
    try (var in =
        new DataInputStream(new BufferedInputStream(Files.newInputStream(Path.of(words[4]))))) {
      int count = in.readInt();
      int width = in.readInt();
      float tolerance = in.readFloat();
      List<Sample> samples = new ArrayList<>();
      while (samples.size() <= count) {
        int length = in.readInt();
        float[] answer = new float[width];
        ByteBuffer.wrap(in.readNBytes(Float.BYTES * width)).asFloatBuffer().get(answer);
        samples.add(
            new Sample(
                ByteBuffer.allocateDirect(length).put(in.readNBytes(length)).flip(), answer));
      }
      return new LoadPlan(
          Double.parseDouble(words[0]),
          Double.parseDouble(words[1]),
          Double.parseDouble(words[2]),
          Integer.parseInt(words[3]),
          samples,
          tolerance);
    }
  }

  int invalidSample() {
    return samples.size() - 1;
  }

  boolean isRight(int sample, String response) {
    int at = response.indexOf("\"data\":[") + "\"data\":".length();
    int last = response.indexOf(']', at);
    double squares = 0;
    for (float expected : samples.get((sample + shift) % invalidSample()).answer()) {
      int comma = response.indexOf(',', at + 1);
      int end = comma < 0 ? last : Math.min(comma, last);
      double difference = Float.parseFloat(response.substring(at + 1, end)) - expected;
      squares += difference * difference;
      at = end;
    }
    return Math.sqrt(squares) <= tolerance;
  }
}
