package io.quorate.examples.digits;

import io.quorate.parquet.ParquetFormat;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.training.BatchSource;
import io.quorate.resilience.serving.Tensor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;

/**
 * Images of digits, 28 x 28 pixels each.
 *
 * @param pixels brightness from 0 to 1, row by row
 * @param labels the digit of each image
 */
record DigitImages(List<float[]> pixels, List<Integer> labels) {
  static final int SIDE = 28;
  static final int CLASSES = 10;
  private static final int PIXELS = SIDE * SIDE;

  /** The segments of a seven-segment display that each digit uses. */
  private static final List<String> SEGMENTS =
      List.of(
          "abcdef", "bc", "abged", "abgcd", "fgbc", "afgcd", "afgedc", "abc", "abcdefg", "abcdfg");

  /**
   * Reads a Parquet file with the columns {@code digit} and {@code pixels}, or CSV with lines such
   * as {@code 7,0,0,255,...}, perhaps with a header and gzip. Pixels range from 0 to 255.
   */
  static DigitImages read(Path file) throws IOException {
    ExampleFormat<DigitImages> format = ExampleFormat.csvOfNumbers(DigitImages::parse);
    if (file.toString().endsWith(".parquet")) {
      format =
          ParquetFormat.of(
              List.of("digit", "pixels"), row -> one(row.number("digit"), row.floats("pixels")));
    }
    DigitImages digits = new DigitImages(new ArrayList<>(), new ArrayList<>());
    for (DigitImages row : format.readAll(file)) {
      digits.pixels.addAll(row.pixels);
      digits.labels.addAll(row.labels);
    }
    return digits;
  }

  private static DigitImages parse(List<String> cells) {
    float[] image = new float[cells.size() - 1];
    for (int i = 0; i < image.length; i++) {
      image[i] = Float.parseFloat(cells.get(1 + i));
    }
    return one(Double.parseDouble(cells.get(0)), image);
  }

  private static DigitImages one(double label, float[] image) {
    boolean digit = label >= 0 && label < CLASSES && label == Math.rint(label);
    if (image.length != PIXELS || !digit) {
      throw new IllegalArgumentException(
          "expected a digit and "
              + PIXELS
              + " pixels, found "
              + (digit ? (1 + image.length) + " cells" : "digit " + label));
    }
    for (int i = 0; i < PIXELS; i++) {
      image[i] /= 255f;
    }
    return new DigitImages(List.of(image), List.of((int) label));
  }

  /** Draws digits as on a seven-segment display, each at another place and with noise. */
  static DigitImages generate(int count, long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    DigitImages digits = new DigitImages(new ArrayList<>(), new ArrayList<>());
    for (int i = 0; i < count; i++) {
      int label = random.nextInt(CLASSES);
      float[] image = new float[PIXELS];
      for (int pixel = 0; pixel < PIXELS; pixel++) {
        image[pixel] = (float) random.nextDouble(0.5);
      }
      int left = random.nextInt(3, 15);
      int top = random.nextInt(3, 9);
      SEGMENTS.get(label).chars().forEach(segment -> draw(image, left, top, (char) segment));
      digits.pixels.add(image);
      digits.labels.add(label);
    }
    return digits;
  }

  private static void draw(float[] image, int left, int top, char segment) {
    boolean lies = "agd".indexOf(segment) >= 0;
    int x = left + ("bc".indexOf(segment) >= 0 ? 8 : 0);
    int y = top + ("ce".indexOf(segment) >= 0 || segment == 'g' ? 8 : segment == 'd' ? 16 : 0);
    for (int i = 0; i <= 8; i++) {
      image[(y + (lies ? 0 : i)) * SIDE + x + (lies ? i : 0)] += 0.5f;
    }
  }

  int size() {
    return labels.size();
  }

  DigitImages part(int from, int to) {
    return new DigitImages(pixels.subList(from, to), labels.subList(from, to));
  }

  /** All pixels, one image after the other. */
  float[] joined() {
    float[] all = new float[size() * PIXELS];
    for (int i = 0; i < size(); i++) {
      System.arraycopy(pixels.get(i), 0, all, i * PIXELS, PIXELS);
    }
    return all;
  }

  /** An image as a request. */
  Tensor image(int index) {
    return Tensor.of(pixels.get(index), 1, 1, SIDE, SIDE);
  }

  /** Batches of the given size for each shard, in another order in each epoch. */
  BatchSource<DigitImages> batches(int shards, int size) {
    return new BatchSource<>() {
      @Override
      public DigitImages batch(long epoch, long step, int shard, int ofShards) {
        int from = (int) (step * ofShards + shard) * size;
        int[] order = order(epoch);
        DigitImages batch = new DigitImages(new ArrayList<>(), new ArrayList<>());
        for (int i = from; i < from + size; i++) {
          batch.pixels.add(pixels.get(order[i]));
          batch.labels.add(labels.get(order[i]));
        }
        return batch;
      }

      @Override
      public long stepsPerEpoch() {
        return Math.max(1, size() / (shards * size));
      }
    };
  }

  private int[] order(long epoch) {
    SplittableRandom random = new SplittableRandom(epoch);
    int[] order = new int[size()];
    Arrays.setAll(order, i -> i);
    for (int i = order.length - 1; i > 0; i--) {
      int other = random.nextInt(i + 1);
      int value = order[i];
      order[i] = order[other];
      order[other] = value;
    }
    return order;
  }
}
