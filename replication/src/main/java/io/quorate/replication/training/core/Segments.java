package io.quorate.replication.training.core;

/**
 * The division of the parameters among the members of a roster. Member {@code m} of {@code n} owns
 * the segments {@code m}, {@code m + n} and so on. Many small rounds of {@code n} segments let each
 * node pass one round on while the next arrives.
 *
 * @param length the entries of each segment but the last; a multiple of the codecs' blocks
 */
public record Segments(int parameters, int owners, int length) {
  private static final int MIN_DEPTH = 3;

  /** The bytes in flight fill a link of 1 Gbit/s, up to a limit that slower links can drain. */
  private static final int NANOS_A_BYTE = 8;

  private static final long MAX_FLYING_BYTES = 8 << 20;

  /** The alignment of segments. */
  public static final int BLOCK = 256;

  private static final int ROUNDS = 64;
  private static final int MIN_LENGTH = 1_024;

  /** Limits for one message and for one round, so that heartbeats pass even on a slow link. */
  public static final int MAX_LENGTH = 32_768;

  private static final int MAX_ROUND_LENGTH = 1 << 19;

  public static Segments of(int parameters, int owners) {
    int round = Math.min(parameters / ROUNDS, MAX_ROUND_LENGTH);
    int length = Math.max(MIN_LENGTH, Math.min(MAX_LENGTH, round / owners));
    return new Segments(parameters, owners, length / BLOCK * BLOCK);
  }

  /**
   * The requests to keep in flight to an owner.
   *
   * @param roundTripNanos the time that a request takes without queues
   * @param copies the number of times that the owner receives a segment from each member
   */
  public int depth(long roundTripNanos, int copies) {
    long bytes = Math.min(roundTripNanos / NANOS_A_BYTE, MAX_FLYING_BYTES / copies);
    return (int) Math.max(MIN_DEPTH, bytes / ((long) Float.BYTES * length * owners));
  }

  public int count() {
    return (parameters - 1) / length + 1;
  }

  public PeerMessage.Segment get(long step, int index) {
    int from = index * length;
    return new PeerMessage.Segment(step, from, Math.min(length, parameters - from));
  }
}
