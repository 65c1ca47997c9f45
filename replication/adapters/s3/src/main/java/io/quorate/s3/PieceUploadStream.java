package io.quorate.s3;

import java.io.IOException;
import java.io.OutputStream;

/**
 * Cuts a stream into pieces of equal length, except for the last, and uploads each when it is full.
 */
final class PieceUploadStream extends OutputStream {
  private final Putter putter;
  private final byte[] piece;
  private int filled;
  private int index;

  /**
   * Uploads one piece: the first {@code length} bytes, which are overwritten after this returns.
   */
  interface Putter {
    void put(int index, byte[] piece, int length) throws IOException;
  }

  PieceUploadStream(int pieceBytes, Putter putter) {
    this.piece = new byte[pieceBytes];
    this.putter = putter;
  }

  @Override
  public void write(int b) throws IOException {
    write(new byte[] {(byte) b}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int from, int length) throws IOException {
    int at = from;
    while (at < from + length) {
      int count = Math.min(piece.length - filled, from + length - at);
      System.arraycopy(bytes, at, piece, filled, count);
      at += count;
      filled += count;
      if (filled == piece.length) {
        putter.put(index++, piece, filled);
        filled = 0;
      }
    }
  }

  /** Uploads the last piece; must not be called after a failure. */
  void finish() throws IOException {
    if (filled > 0) {
      putter.put(index++, piece, filled);
      filled = 0;
    }
  }
}
