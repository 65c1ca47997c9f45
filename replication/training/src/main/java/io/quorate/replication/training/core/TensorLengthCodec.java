package io.quorate.replication.training.core;

import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;

/**
 * Writes the lengths of a model's tensors as one short word. Underscores separate its items, whose
 * numbers have base 36. An item is a length, or {@code DISTANCE X COUNT}, which repeats {@code
 * COUNT} lengths from {@code DISTANCE} places before, since most networks repeat their layers.
 */
public final class TensorLengthCodec {
  private static final int RADIX = Character.MAX_RADIX;
  private static final int MAX_DISTANCE = 256;

  private TensorLengthCodec() {}

  /** Encodes positive lengths. */
  public static String encode(List<Integer> lengths) {
    StringJoiner text = new StringJoiner("_");
    for (int at = 0; at < lengths.size(); ) {
      int longest = 1;
      String item = Integer.toString(lengths.get(at), RADIX);
      for (int distance = 1; distance <= Math.min(at, MAX_DISTANCE); distance++) {
        int count = 0;
        while (at + count < lengths.size()
            && lengths.get(at + count).equals(lengths.get(at + count - distance))) {
          count++;
        }
        if (count > longest) {
          longest = count;
          item = Integer.toString(distance, RADIX) + "X" + Integer.toString(count, RADIX);
        }
      }
      text.add(item);
      at += longest;
    }
    return text.toString();
  }

  /** Returns the lengths; none unless {@code text} describes exactly {@code parameters} entries. */
  public static List<Integer> decode(String text, int parameters) {
    List<Integer> lengths = new ArrayList<>();
    long left = parameters;
    for (String item : text.split("_")) {
      if (!item.matches("[1-9a-z][0-9a-z]{0,5}(X[1-9a-z][0-9a-z]{0,2})?")) {
        return List.of();
      }
      String[] numbers = item.split("X");
      long first = Long.parseLong(numbers[0], RADIX);
      boolean repeats = numbers.length > 1;
      if (repeats && first > lengths.size()) {
        return List.of();
      }
      for (int count = repeats ? Integer.parseInt(numbers[1], RADIX) : 1; count > 0; count--) {
        long length = repeats ? lengths.get(lengths.size() - (int) first) : first;
        left -= length;
        if (left < 0) {
          return List.of();
        }
        lengths.add((int) length);
      }
    }
    return left == 0 ? List.copyOf(lengths) : List.of();
  }
}
