package io.quorate.core.flow;

/**
 * The part of one background transfer in the budget of its node. Call it on the loop of the
 * transfer. A lane needs no closing.
 */
public interface TransferLane {
  /** As {@link #admits(int)}, for a piece of about the size of the last one. */
  boolean admits();

  /** Reserves room for one piece, or returns false and resumes the transfer later. */
  boolean admits(int bytes);

  /** The size for the next piece, if the sender can choose it. */
  int pieceBytes();

  /** Counts a piece with a new {@code number} until it is answered or lost. */
  void sent(long number, int bytes);

  /** Ends a piece for which the link has carried {@code bytes}. */
  void answered(long number, int bytes);

  /**
   * Lets the transfer outrank calls, instead of giving way to them. For a replica that follows a
   * log: under lasting load, it would otherwise fall further and further behind.
   */
  void outrankCalls();

  /** Ends a piece that has failed. The next connection may take another path. */
  void lost(long number);
}
