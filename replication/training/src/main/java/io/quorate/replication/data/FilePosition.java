package io.quorate.replication.data;

/**
 * The position of an example in a file.
 *
 * @param offset in bytes; for a compressed file, after decompression
 * @param line the line number, from 1 on
 */
public record FilePosition(long offset, long line) {
  /** The beginning of a file. */
  public static final FilePosition BEGIN = new FilePosition(0, 1);
}
