package io.quorate.examples.torch;

import io.quorate.replication.training.BatchSource;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.training.TrainingExport;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The bytes of a text. Its last tenth is held out from training. */
final class ByteText {
  /** The bytes from which the network predicts the next one, as in {@code transformer.py}. */
  static final int CONTEXT = 32;

  private static final int MIN_BYTES = 2_000;
  private static final int MAX_BYTES = 64 << 20;

  private final byte[] bytes;

  private ByteText(byte[] bytes) {
    this.bytes = bytes;
  }

  /** Reads a file, or the Markdown and text files below a folder, up to 64 MiB in all. */
  static ByteText read(Path path) throws IOException {
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    Path root = path.toRealPath();
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
        if (file.equals(root) || file.toString().matches("(?i).*\\.(md|txt)")) {
          if (text.size() + Files.size(file) > MAX_BYTES) {
            throw new IllegalArgumentException(
                "the text must have at most 64 MiB, but " + path + " has more");
          }
          Files.copy(file, text);
        }
      }
    }
    if (text.size() < MIN_BYTES) {
      throw new IllegalArgumentException(
          "the text must have at least "
              + MIN_BYTES
              + " bytes, but "
              + path
              + " has "
              + text.size());
    }
    return new ByteText(text.toByteArray());
  }

  /** The context that begins at {@code from}. */
  byte[] context(int from) {
    return Arrays.copyOfRange(bytes, from, from + CONTEXT);
  }

  /** The byte after that context, from 0 to 255. */
  int following(int from) {
    return Byte.toUnsignedInt(bytes[from + CONTEXT]);
  }

  /** The beginnings of {@code count} held-out contexts. */
  int[] heldOut(int count) {
    return new SplittableRandom(1).ints(count, trainingBytes(), bytes.length - CONTEXT).toArray();
  }

  private int trainingBytes() {
    return bytes.length / 10 * 9;
  }

  /** Contexts from random places, which depend only on the step and the shard. */
  BatchSource<List<Tensors>> batches(TrainingExport export) {
    return new BatchSource<>() {
      @Override
      public List<Tensors> batch(long epoch, long step, int shard, int shards) {
        IntStream places =
            new SplittableRandom(step * shards + shard)
                .ints(export.maxRows(), 0, trainingBytes() - CONTEXT);
        return places.mapToObj(from -> export.example(context(from), context(from + 1))).toList();
      }

      @Override
      public long stepsPerEpoch() {
        return Integer.MAX_VALUE;
      }
    };
  }
}
