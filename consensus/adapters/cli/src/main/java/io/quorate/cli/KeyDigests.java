package io.quorate.cli;

import io.quorate.core.admin.Recoverable.Comparison;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/** The digests of the keys and values in backups of one store, in a temporary file. */
final class KeyDigests implements Closeable {
  private static final int KEYS_IN_HEAP = 250_000;

  private final Path file = Files.createTempFile("quorate-", ".digests");
  private final DataOutputStream out =
      new DataOutputStream(new BufferedOutputStream(Files.newOutputStream(file)));
  private long count;

  private record Item(long key, long value, boolean expires) {}

  KeyDigests() throws IOException {
    file.toFile().deleteOnExit();
  }

  long count() {
    return count;
  }

  void add(byte[] key, byte[] value, boolean expires) throws IOException {
    out.writeLong(digest(key));
    out.writeLong(digest(value));
    out.writeBoolean(expires);
    count++;
  }

  private static long digest(byte[] bytes) {
    UUID digest = UUID.nameUUIDFromBytes(bytes);
    return digest.getMostSignificantBits() ^ digest.getLeastSignificantBits();
  }

  /** Compares these items with {@code present}, one slice of the keys at a time. */
  Comparison compareWith(KeyDigests present) throws IOException {
    long slices = 1 + present.count / KEYS_IN_HEAP;
    AtomicReference<Comparison> sum = new AtomicReference<>(Comparison.NONE);
    for (long slice = 0; slice < slices; slice++) {
      Map<Long, Long> values = new HashMap<>();
      present.visit(slice, slices, item -> values.put(item.key, item.value));
      visit(slice, slices, item -> sum.accumulateAndGet(compare(item, values), Comparison::plus));
    }
    return sum.get();
  }

  private static Comparison compare(Item saved, Map<Long, Long> values) {
    Long value = values.get(saved.key);
    return value == null
        ? Comparison.ofAbsent(saved.expires)
        : Comparison.ofPresent(value == saved.value);
  }

  private void visit(long slice, long slices, Consumer<Item> visitor) throws IOException {
    out.flush();
    try (DataInputStream in =
        new DataInputStream(new BufferedInputStream(Files.newInputStream(file)))) {
      for (long left = count; left > 0; left--) {
        Item item = new Item(in.readLong(), in.readLong(), in.readBoolean());
        if (Math.floorMod(item.key, slices) == slice) {
          visitor.accept(item);
        }
      }
    }
  }

  @Override
  public void close() throws IOException {
    try {
      out.close();
    } finally {
      Files.delete(file);
    }
  }
}
