package io.quorate.replication.data;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.CRC32;
import java.util.zip.DataFormatException;
import java.util.zip.Inflater;
import java.util.zip.ZipException;

/**
 * Decompresses gzip with any number of members, as {@code cat *.gz}, log rotation and {@code bgzip}
 * write it. {@link java.util.zip.GZIPInputStream} ends early if a stream does not know how many
 * bytes are available, and silently ignores members with a damaged header.
 */
final class GzipInput extends InputStream {
  static final int MAGIC = 0x1f8b;

  private static final int DEFLATE = 8;
  private static final int HEADER_CRC = 2;
  private static final int EXTRA = 4;
  private static final int NAME = 8;
  private static final int COMMENT = 16;

  private final InputStream in;
  private final Inflater inflater = new Inflater(true);
  private final CRC32 crc = new CRC32();
  private final byte[] buffer = new byte[1 << 16];
  private int next;
  private int end;
  private boolean ended;

  /** Reads the header of the first member. Closing this closes {@code in}. */
  GzipInput(InputStream in) throws IOException {
    this.in = in;
    header(requireByte() << 8 | requireByte());
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
  }

  @Override
  public int read(byte[] target, int from, int length) throws IOException {
    if (length == 0) {
      return 0;
    }
    try {
      while (!ended) {
        int count = inflater.inflate(target, from, length);
        if (count > 0) {
          crc.update(target, from, count);
          return count;
        }
        if (inflater.finished()) {
          next = end - inflater.getRemaining();
          trailer();
          following();
        } else if (inflater.needsDictionary()) {
          throw new ZipException("unsupported preset dictionary");
        } else {
          fill();
          inflater.setInput(buffer, 0, end);
        }
      }
      return -1;
    } catch (DataFormatException e) {
      throw (ZipException) new ZipException(String.valueOf(e.getMessage())).initCause(e);
    }
  }

  /** Skips in larger steps than the default, which takes a quarter longer. */
  @Override
  public long skip(long count) throws IOException {
    byte[] skipped = new byte[buffer.length];
    long done = 0;
    while (done < count) {
      int read = read(skipped, 0, (int) Math.min(count - done, skipped.length));
      if (read < 0) {
        break;
      }
      done += read;
    }
    return done;
  }

  /** Continues with the next member. Some tools pad the last block with zeros. */
  private void following() throws IOException {
    int first = nextByte();
    while (first == 0) {
      first = nextByte();
    }
    if (first < 0) {
      ended = true;
    } else {
      header(first << 8 | requireByte());
    }
  }

  private void header(int magic) throws IOException {
    if (magic != MAGIC) {
      throw new ZipException("unexpected data after a complete gzip member");
    }
    if (requireByte() != DEFLATE) {
      throw new ZipException("unknown compression method");
    }
    int flags = requireByte();
    skip(6);
    if ((flags & EXTRA) != 0) {
      skip(requireByte() | requireByte() << 8);
    }
    for (int text : new int[] {NAME, COMMENT}) {
      if ((flags & text) != 0) {
        while (requireByte() != 0) {
          continue;
        }
      }
    }
    skip((flags & HEADER_CRC) != 0 ? 2 : 0);
    inflater.reset();
    crc.reset();
    inflater.setInput(buffer, next, end - next);
  }

  private void trailer() throws IOException {
    long expectedCrc = requireInt();
    long expectedBytes = requireInt();
    if (expectedCrc != crc.getValue()
        || expectedBytes != (inflater.getBytesWritten() & 0xffffffffL)) {
      throw new ZipException("checksum does not match");
    }
  }

  private long requireInt() throws IOException {
    long low = requireByte() | requireByte() << 8;
    return low | (long) (requireByte() | requireByte() << 8) << 16;
  }

  private void skip(int count) throws IOException {
    for (int i = 0; i < count; i++) {
      requireByte();
    }
  }

  private int requireByte() throws IOException {
    int found = nextByte();
    if (found < 0) {
      throw new EOFException("the file ends early");
    }
    return found;
  }

  /** The next compressed byte; -1 at the end. */
  private int nextByte() throws IOException {
    if (next == end) {
      next = 0;
      end = Math.max(0, in.read(buffer));
    }
    return next == end ? -1 : buffer[next++] & 0xff;
  }

  private void fill() throws IOException {
    next = 0;
    end = Math.max(0, in.read(buffer));
    if (end == 0) {
      throw new EOFException("the file ends early");
    }
  }

  @Override
  public void close() throws IOException {
    ended = true;
    inflater.end();
    in.close();
  }
}
