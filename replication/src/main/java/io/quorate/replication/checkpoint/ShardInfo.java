package io.quorate.replication.checkpoint;

import io.quorate.core.argument.Text;
import java.util.regex.Pattern;

/**
 * One file of a checkpoint, as its manifest describes it.
 *
 * @param name 1 to 100 of the characters {@code a-z A-Z 0-9 . _ -}, the first a letter or digit
 * @param bytes its length
 * @param crc32c checksum of its bytes
 * @param sha256 64 hexadecimal digits
 */
public record ShardInfo(String name, long bytes, int crc32c, String sha256) {
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9._-]{0,99}");
  private static final Pattern SHA256 = Pattern.compile("[0-9a-f]{64}");

  public ShardInfo {
    checkName(name);
    if (bytes < 0) {
      throw new IllegalArgumentException("bytes must be at least 0, was " + bytes);
    }
    if (!SHA256.matcher(sha256).matches()) {
      throw new IllegalArgumentException(
          "sha256 must be 64 hexadecimal digits, was " + Text.quote(sha256));
    }
  }

  static void checkName(String name) {
    if (name == null || !NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "shard name must be 1 to 100 of a-z A-Z 0-9 . _ - and begin with a letter or digit, was "
              + Text.quote(name));
    }
  }
}
