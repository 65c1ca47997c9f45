package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.Receipt;
import java.util.Arrays;

/**
 * Receipts, sorted by sequence: 20 bytes each. Sequences usually increase, so adding a receipt and
 * removing the first take constant time.
 */
final class ReceiptWindow {
  private static final int FIRST_SIZE = 8;

  private long[] sequences = new long[FIRST_SIZE];
  private long[] places = new long[FIRST_SIZE];
  private int[] partitions = new int[FIRST_SIZE];
  private int from;
  private int to;

  /** Receives the fields of a receipt. */
  interface Taker {
    void take(long sequence, int partition, long place);
  }

  int size() {
    return to - from;
  }

  /** The receipt of {@code sequence}; null if there is none. */
  Receipt get(long sequence) {
    int index = Arrays.binarySearch(sequences, from, to, sequence);
    return index < 0 ? null : new Receipt(partitions[index], places[index], false);
  }

  void put(long sequence, int partition, long place) {
    int index = to;
    if (from < to && sequence <= sequences[to - 1]) {
      index = Arrays.binarySearch(sequences, from, to, sequence);
      if (index >= 0) {
        partitions[index] = partition;
        places[index] = place;
        return;
      }
      index = -index - 1;
    }
    if (to == sequences.length) {
      int moved = from;
      makeRoom();
      index -= moved;
    }
    System.arraycopy(sequences, index, sequences, index + 1, to - index);
    System.arraycopy(places, index, places, index + 1, to - index);
    System.arraycopy(partitions, index, partitions, index + 1, to - index);
    sequences[index] = sequence;
    places[index] = place;
    partitions[index] = partition;
    to++;
  }

  /** Moves all entries to the front, of larger arrays if they are more than half full. */
  private void makeRoom() {
    int size = size();
    int length = size > sequences.length / 2 ? sequences.length * 2 : sequences.length;
    long[] newSequences = new long[length];
    long[] newPlaces = new long[length];
    int[] newPartitions = new int[length];
    System.arraycopy(sequences, from, newSequences, 0, size);
    System.arraycopy(places, from, newPlaces, 0, size);
    System.arraycopy(partitions, from, newPartitions, 0, size);
    sequences = newSequences;
    places = newPlaces;
    partitions = newPartitions;
    from = 0;
    to = size;
  }

  /** Removes the lowest sequence and returns it. */
  long removeFirst() {
    return sequences[from++];
  }

  void forEach(Taker taker) {
    for (int i = from; i < to; i++) {
      taker.take(sequences[i], partitions[i], places[i]);
    }
  }
}
