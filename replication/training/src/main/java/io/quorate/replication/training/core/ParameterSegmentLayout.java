package io.quorate.replication.training.core;

/**
 * The division of the parameters among the members of a roster. Member {@code m} of {@code n} owns
 * the segments {@code m}, {@code m + n} and so on. Many small rounds of {@code n} segments let each
 * node pass one round on while the next arrives.
 *
 * @param length the entries of each segment but the last; a multiple of the codecs' blocks
 */
public record ParameterSegmentLayout(int parameters, int owners, int length) {
  /** The links that a segment crosses in turn. As many rounds in flight keep all of them busy. */
  public static final int HOPS = 3;

  /** The alignment of segments. */
  public static final int BLOCK = 256;

  private static final int ROUNDS = 64;
  private static final int MIN_LENGTH = 1_024;

  /** Limits for one message and for one round, so that heartbeats pass even on a slow link. */
  public static final int MAX_LENGTH = 32_768;

  private static final int MAX_ROUND_LENGTH = 1 << 19;

  /** Divides a vector of which each member sends {@code copies} versions. */
  public static ParameterSegmentLayout of(int parameters, int owners, int copies) {
    int round = Math.min(parameters / ROUNDS, MAX_ROUND_LENGTH / copies);
    int length = Math.max(MIN_LENGTH, Math.min(MAX_LENGTH, round / owners));
    return new ParameterSegmentLayout(parameters, owners, length / BLOCK * BLOCK);
  }

  /** The size of one segment of each owner. */
  public int roundBytes() {
    return Float.BYTES * length * owners;
  }

  public int count() {
    return (parameters - 1) / length + 1;
  }

  public PeerMessage.Segment get(long step, int index) {
    return range(step, index, index + 1);
  }

  /** The segments from {@code first} to just before {@code end}, as one. */
  public PeerMessage.Segment range(long step, int first, int end) {
    int to = (int) Math.min(parameters, (long) end * length);
    return new PeerMessage.Segment(step, first * length, to - first * length);
  }
}
