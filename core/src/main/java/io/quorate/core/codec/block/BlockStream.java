package io.quorate.core.codec.block;

import io.quorate.core.codec.ByteWriter;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.zip.CRC32C;

/**
 * A stream of checksummed blocks, such as a backup. Errors report the position of the damage.
 *
 * <pre>
 * 4 bytes   magic, which says what the stream is; its last byte is the version as a digit
 * then blocks, each:
 *   4 bytes   length of the contents
 *   4 bytes   CRC32C of the length and the contents
 *   n bytes   contents
 * </pre>
 *
 * <p>The contents must say where a complete stream ends. Methods block; writers and readers belong
 * to one thread at a time.
 *
 * @hidden
 */
public final class BlockStream {
  private static final int HEADER_BYTES = 8;

  private BlockStream() {}

  /**
   * Writes blocks.
   *
   * @hidden
   */
  public static final class Writer {
    private final OutputStream out;
    private final int magic;
    private boolean begun;

    /** Nothing is written before the first block; the stream is never closed. */
    public Writer(OutputStream out, int magic) {
      this.out = Objects.requireNonNull(out, "out");
      this.magic = magic;
    }

    /** Writes {@code contents} as one block. */
    public void write(ByteWriter contents) throws IOException {
      if (!begun) {
        begun = true;
        out.write(ByteBuffer.allocate(Integer.BYTES).putInt(magic).array());
      }
      int crc = crc(contents.array(), contents.size());
      out.write(ByteBuffer.allocate(HEADER_BYTES).putInt(contents.size()).putInt(crc).array());
      out.write(contents.array(), 0, contents.size());
    }
  }

  /**
   * Reads blocks.
   *
   * @hidden
   */
  public static final class Reader {
    private final InputStream in;
    private final int magic;
    private final String what;
    private final int maxBytes;
    private long offset;
    private long block;
    private boolean acceptsOlder;
    private int foundMagic;

    /**
     * Reads {@code in} from its current position.
     *
     * @param what the expected kind of stream, for messages: {@code backup}
     * @param maxBytes limit for a block; a longer one counts as damaged
     */
    public Reader(InputStream in, int magic, String what, int maxBytes) {
      this.in = Objects.requireNonNull(in, "in");
      this.magic = magic;
      this.what = what;
      this.maxBytes = maxBytes;
    }

    /**
     * Reads the contents of the next block.
     *
     * @throws IOException if the stream is of another kind, damaged, or ends here
     */
    public byte[] next() throws IOException {
      if (offset == 0) {
        checkMagic(ByteBuffer.wrap(read(Integer.BYTES)).getInt());
      }
      block = offset;
      ByteBuffer header = ByteBuffer.wrap(read(HEADER_BYTES));
      int length = header.getInt();
      int crc = header.getInt();
      if (length < 0 || length > maxBytes) {
        throw damaged("a length of " + length, null);
      }
      byte[] contents = read(length);
      if (crc(contents, length) != crc) {
        throw damaged("CRC32C does not match", null);
      }
      return contents;
    }

    /** Creates the exception for a caller that cannot decode the last block. */
    public IOException damaged(String problem, Exception cause) {
      return new IOException("damaged " + what + ", at offset " + block + ": " + problem, cause);
    }

    /** Lets this reader accept the earlier versions of its format too, and returns it. */
    public Reader orOlder() {
      acceptsOlder = true;
      return this;
    }

    /** The magic of the stream, once a block has been read. */
    public int magic() {
      return foundMagic;
    }

    private void checkMagic(int found) throws IOException {
      foundMagic = found;
      if (found >>> Byte.SIZE != magic >>> Byte.SIZE) {
        throw new IOException("not a " + what);
      }
      if (acceptsOlder ? found > magic : found != magic) {
        throw new IOException(
            "a "
                + what
                + " of version "
                + (char) (found & 0xff)
                + ", this release reads "
                + (char) (magic & 0xff));
      }
    }

    /** Reads in pieces, so that a damaged length allocates no more than the stream contains. */
    private byte[] read(int length) throws IOException {
      byte[] bytes = in.readNBytes(length);
      if (bytes.length < length) {
        throw new EOFException("the " + what + " ends early, at offset " + (offset + bytes.length));
      }
      offset += length;
      return bytes;
    }
  }

  private static int crc(byte[] contents, int length) {
    CRC32C crc = new CRC32C();
    crc.update(ByteBuffer.allocate(Integer.BYTES).putInt(length).flip());
    crc.update(contents, 0, length);
    return (int) crc.getValue();
  }
}
