package io.quorate.replication.calls;

import io.quorate.core.flow.CongestionWindow;

/**
 * Limits the bytes that a transfer has sent and its peer has not stored yet. Not thread-safe.
 *
 * <p>A {@link CongestionWindow} that waited for the peer's syncs would grow to cover them, and its
 * bursts would delay other messages. Such a transfer therefore requests a receipt after each piece,
 * and the peer sends the receipt without a sync. The window follows the receipts, and this credit
 * follows the disk.
 */
public final class DiskCredit {
  /** The bytes that may wait for the disk (33 ms of 1 Gbit/s), or a third of a larger window. */
  private static final long WAITING_BYTES = 4 << 20;

  private final CongestionWindow window;
  private long unstoredBytes;

  /** Limit for {@link #unstoredBytes}. It stays small while the peer stores nothing. */
  private long limitBytes;

  /**
   * Creates the credit of a transfer whose pieces take room in {@code window} until their receipts.
   */
  public DiskCredit(CongestionWindow window) {
    this.window = window;
    this.limitBytes = window.limitBytes();
  }

  /** Returns whether another piece may be sent, if the window has room too. */
  public boolean hasRoom() {
    long waitingBytes = Math.max(WAITING_BYTES, window.limitBytes() / 3);
    long maxBytes = Math.min(window.maxBytes(), window.flyingBytes() + waitingBytes);
    return unstoredBytes < Math.min(limitBytes, maxBytes);
  }

  /** The size for the next piece. */
  public int pieceBytes() {
    return (int) Math.min(window.pieceBytes(), limitBytes);
  }

  /** Counts bytes until they are stored or lost. */
  public void sent(int bytes) {
    unstoredBytes += bytes;
  }

  /**
   * Records an acknowledgement. The limit grows faster than a window, so as not to slow its start.
   */
  public void stored(int bytes) {
    unstoredBytes -= bytes;
    limitBytes += 2L * bytes;
  }

  /** Records a refusal or a time-out. No new bytes replace these, down to the smallest window. */
  public void lost(int bytes) {
    unstoredBytes -= bytes;
    limitBytes = Math.max(CongestionWindow.MIN_BYTES, unstoredBytes);
  }
}
