package io.quorate.core.lsm;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Answers whether a set may contain a key, with about 1 % false positives and no false negatives.
 * Takes 10 to 20 bits for each key.
 */
final class BloomFilter {
  private static final VarHandle LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
  private static final int BITS_PER_KEY = 10;
  private static final int PROBES = 7;
  private static final long MULTIPLIER = 0x9e3779b97f4a7c15L;
  private static final int MAX_WORDS = 1 << 27;

  /** Their number is a power of two. */
  private final long[] words;

  private BloomFilter(long[] words) {
    this.words = words;
  }

  /** Creates a filter for up to {@code keys} keys; with more, wrong answers become frequent. */
  static BloomFilter forKeys(long keys) {
    int count = 1;
    while (count < MAX_WORDS && !hasRoom(count, keys)) {
      count *= 2;
    }
    return new BloomFilter(new long[count]);
  }

  private static boolean hasRoom(int words, long keys) {
    return (long) words * Long.SIZE >= keys * BITS_PER_KEY;
  }

  /** Returns the same filter in as little memory as {@code keys}, the number of its keys, need. */
  BloomFilter fittedTo(long keys) {
    BloomFilter fitted = this;
    while (fitted.words.length > 1 && hasRoom(fitted.words.length / 2, keys)) {
      long[] half = new long[fitted.words.length / 2];
      for (int i = 0; i < half.length; i++) {
        half[i] = fitted.words[i] | fitted.words[i + half.length];
      }
      fitted = new BloomFilter(half);
    }
    return fitted;
  }

  /** Part of the format of {@link SortedRun}: the same forever. */
  static long hash(byte[] key) {
    long hash = key.length;
    int at = 0;
    for (; at <= key.length - Long.BYTES; at += Long.BYTES) {
      hash = mix(hash ^ (long) LONGS.get(key, at));
    }
    long rest = 0;
    for (; at < key.length; at++) {
      rest = rest << Byte.SIZE | key[at] & 0xff;
    }
    return mix(mix(hash ^ rest));
  }

  private static long mix(long value) {
    long product = value * MULTIPLIER;
    return product ^ product >>> 32;
  }

  void add(long hash) {
    long probe = hash;
    for (int i = 0; i < PROBES; i++) {
      words[word(probe)] |= 1L << probe;
      probe = mix(probe);
    }
  }

  boolean mayContain(long hash) {
    long probe = hash;
    for (int i = 0; i < PROBES; i++) {
      if ((words[word(probe)] & 1L << probe) == 0) {
        return false;
      }
      probe = mix(probe);
    }
    return true;
  }

  /** The lowest six bits select the bit in a word, so only the others select the word. */
  private int word(long probe) {
    return (int) (probe >>> 6) & words.length - 1;
  }

  long heapBytes() {
    return (long) words.length * Long.BYTES;
  }

  void write(ByteWriter out) {
    out.varint(words.length);
    for (long word : words) {
      out.int64(word);
    }
  }

  static BloomFilter read(ByteReader in) {
    long[] words = new long[in.count(Long.BYTES, "words")];
    if (Integer.bitCount(words.length) != 1) {
      throw in.malformed("a filter of " + words.length + " words");
    }
    for (int i = 0; i < words.length; i++) {
      words[i] = in.int64();
    }
    return new BloomFilter(words);
  }
}
