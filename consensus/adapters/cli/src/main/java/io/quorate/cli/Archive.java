package io.quorate.cli;

import io.quorate.core.codec.BlockStream;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Optional;

/**
 * The file with the backup of a cluster: a {@link BlockStream} of magic "QRA1". Each block begins
 * with its number, so that a missing or repeated block is noticed.
 *
 * <pre>
 * varint number | 0 | text cluster | int64 millis    the header
 * varint number | 1 | text title                     a section begins
 * varint number | 2 | bytes                          a chunk of the component's own format
 * varint number | 3 | varint items                   the section ends
 * varint number | 4                                  the archive ends
 * </pre>
 */
final class Archive {
  private static final int MAGIC = 0x51524131;
  private static final int MAX_BLOCK_BYTES = 1 << 20;
  private static final int HEADER = 0;
  private static final int SECTION = 1;
  private static final int CHUNK = 2;
  private static final int SECTION_END = 3;
  private static final int END = 4;

  private Archive() {}

  static final class Writer {
    private final BlockStream.Writer blocks;
    private long number;

    Writer(OutputStream out, String cluster, long millis) throws IOException {
      this.blocks = new BlockStream.Writer(out, MAGIC);
      blocks.write(block(HEADER).text(cluster).int64(millis));
    }

    void beginSection(String title) throws IOException {
      blocks.write(block(SECTION).text(title));
    }

    void chunk(byte[] bytes) throws IOException {
      blocks.write(block(CHUNK).bytes(bytes));
    }

    void endSection(long items) throws IOException {
      blocks.write(block(SECTION_END).varint(items));
    }

    void end() throws IOException {
      blocks.write(block(END));
    }

    private ByteWriter block(int type) {
      return new ByteWriter().varint(number++).int8(type);
    }
  }

  /** Reports every kind of damage as an {@link IOException}. */
  static final class Reader {
    private final InputStream in;
    private final BlockStream.Reader blocks;
    private long number;
    private String cluster;
    private long millis;
    private String title;
    private byte[] chunk;
    private long items;

    Reader(InputStream in) throws IOException {
      this.in = in;
      this.blocks = new BlockStream.Reader(in, MAGIC, "backup of a cluster", MAX_BLOCK_BYTES);
      next(HEADER, HEADER);
    }

    String cluster() {
      return cluster;
    }

    long millis() {
      return millis;
    }

    /** The title of the next section; empty at the end of the archive. */
    Optional<String> nextSection() throws IOException {
      if (next(SECTION, END) == SECTION) {
        return Optional.of(title);
      } else if (in.read() >= 0) {
        throw blocks.damaged("there are bytes after its end", null);
      }
      return Optional.empty();
    }

    /** The next chunk; empty at the end of the section, whose {@link #items} are known then. */
    Optional<byte[]> nextChunk() throws IOException {
      return next(CHUNK, SECTION_END) == CHUNK ? Optional.of(chunk) : Optional.empty();
    }

    long items() {
      return items;
    }

    private int next(int oneType, int otherType) throws IOException {
      ByteReader block = new ByteReader(blocks.next());
      try {
        long found = block.varint();
        int type = block.uint8();
        if (found != number++ || type != oneType && type != otherType) {
          throw block.malformed("block " + found + " of type " + type + " is out of order");
        }
        switch (type) {
          case HEADER -> {
            cluster = block.text();
            millis = block.int64();
          }
          case SECTION -> title = block.text();
          case CHUNK -> chunk = block.bytes(block.remaining());
          case SECTION_END -> items = block.varint();
          default -> {}
        }
        block.expectEnd();
        return type;
      } catch (MalformedException e) {
        throw blocks.damaged(e.getMessage(), e);
      }
    }
  }
}
