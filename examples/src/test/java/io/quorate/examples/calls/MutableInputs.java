package io.quorate.examples.calls;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.nio.charset.StandardCharsets;
import java.util.AbstractList;
import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Arrays and collections that record each read after their caller has changed them. */
final class MutableInputs {
  private static final byte OVERWRITTEN = -1;

  private final List<byte[]> arrays = new ArrayList<>();
  private final List<AssertionError> lateReads = new ArrayList<>();
  private int changes;
  private boolean arraysMayBeReadLate;

  /** A new key or value. All keys belong to one group of a sharded store. */
  byte[] array() {
    byte[] array = ("group/" + arrays.size()).getBytes(StandardCharsets.UTF_8);
    arrays.add(array);
    return array;
  }

  /** The codec for {@link #array}s, which records an array that was overwritten. */
  Codec<byte[]> codec() {
    return new Codec<>() {
      @Override
      public void write(ByteWriter out, byte[] value) {
        recordIf(!arraysMayBeReadLate && (value.length > 0 && value[0] == OVERWRITTEN), "an array");
        Codec.BYTES.write(out, value);
      }

      @Override
      public byte[] read(ByteReader in) {
        return Codec.BYTES.read(in);
      }
    };
  }

  <E> List<E> list(List<E> elements) {
    int changesAtCreation = changes;
    return new AbstractList<>() {
      @Override
      public E get(int index) {
        recordIf(changes != changesAtCreation, "a collection");
        return elements.get(index);
      }

      @Override
      public int size() {
        recordIf(changes != changesAtCreation, "a collection");
        return elements.size();
      }
    };
  }

  <K, V> Map<K, V> map(Map<K, V> content) {
    List<Map.Entry<K, V>> entries = list(List.copyOf(content.entrySet()));
    return new AbstractMap<K, V>() {
      @Override
      public Set<Map.Entry<K, V>> entrySet() {
        return new AbstractSet<Map.Entry<K, V>>() {
          @Override
          public Iterator<Map.Entry<K, V>> iterator() {
            return entries.iterator();
          }

          @Override
          public int size() {
            return entries.size();
          }
        };
      }
    };
  }

  /** Overwrites all arrays created so far, and regards all collections as changed. */
  void change() {
    changes++;
    arrays.forEach(array -> Arrays.fill(array, OVERWRITTEN));
  }

  /** Checks only collections from now on. */
  void allowLateReadsOfArrays() {
    arraysMayBeReadLate = true;
  }

  void clearLateReads() {
    lateReads.clear();
  }

  /** Fails with the stack trace of the first late read, if there was one. */
  void requireNoLateRead() {
    if (!lateReads.isEmpty()) {
      throw lateReads.get(0);
    }
  }

  private void recordIf(boolean late, String input) {
    if (late && lateReads.isEmpty()) {
      lateReads.add(new AssertionError(input + " was read after the call had returned"));
    }
  }
}
