package io.quorate.replication.local.store;

import io.quorate.core.argument.Text;
import io.quorate.core.checksum.SplitMix;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;

/**
 * The bytes of a key, with their hash. Immutable; ordered as unsigned bytes.
 *
 * @hidden
 */
public final class Key implements Comparable<Key> {
  private static final int SHOWN_BYTES = 40;

  private final byte[] bytes;
  private final long hash;

  /** The key that is {@code bytes}, which are not copied: do not modify. */
  public Key(byte[] bytes) {
    this.bytes = bytes;
    this.hash = hash(bytes);
  }

  /** FNV-1a with the finalizer of SplitMix64, so that the top bits are even. */
  private static long hash(byte[] key) {
    long hash = 0xcbf29ce484222325L;
    for (byte b : key) {
      hash = (hash ^ b & 0xff) * 0x100000001b3L;
    }
    return SplitMix.mix(hash ^ key.length);
  }

  /** The bytes themselves; do not modify. */
  public byte[] bytes() {
    return bytes;
  }

  /** A 64-bit hash that is the same on every node. */
  public long hash() {
    return hash;
  }

  @Override
  public int compareTo(Key other) {
    return Arrays.compareUnsigned(bytes, other.bytes);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Key key && hash == key.hash && Arrays.equals(bytes, key.bytes);
  }

  @Override
  public int hashCode() {
    return (int) (hash ^ hash >>> 32);
  }

  /** The text that it is, in quotes, or the first bytes in hexadecimal. */
  @Override
  public String toString() {
    for (byte b : bytes) {
      if (b < ' ' || b > '~') {
        return HexFormat.of().formatHex(bytes, 0, Math.min(bytes.length, SHOWN_BYTES));
      }
    }
    return Text.quote(new String(bytes, StandardCharsets.US_ASCII));
  }
}
