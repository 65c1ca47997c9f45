package io.quorate.replication.scan;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.codec.block.BlockStream;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * The backup format for the contents of a store. The format does not depend on the node: any store
 * with the same codecs can read it.
 *
 * <pre>
 * a {@link BlockStream} of magic "QBK1", in each block:
 * 1 byte    kind, then
 *   Item    (1) key (block), expiry in wall milliseconds since 1970 or 0 (varint), value (block)
 *   End     (2) count of items (varint)
 * </pre>
 *
 * <p>A backup without the end block is incomplete. Methods block.
 */
public final class KeyValueBackupFormat {
  private static final int MAGIC = 0x51424b31;
  private static final int ITEM = 1;
  private static final int END = 2;
  private static final int MAX_BODY_BYTES = 1 << 30;

  private KeyValueBackupFormat() {}

  /** Writes a backup. Belongs to one thread at a time. */
  public static final class Writer {
    private final OutputStream out;
    private final BlockStream.Writer blocks;
    private long count;

    public Writer(OutputStream out) {
      this.out = out;
      this.blocks = new BlockStream.Writer(out, MAGIC);
    }

    public void write(KeyScanPage.Found found) throws IOException {
      Cell cell = found.cell();
      int size = found.key().bytes().length + cell.value().length + 32;
      ByteWriter body = new ByteWriter(size).int8(ITEM).block(found.key().bytes());
      blocks.write(body.varint(cell.expiryMillis()).block(cell.value()));
      count++;
    }

    /** Writes the end; the stream stays open. */
    public void end() throws IOException {
      blocks.write(new ByteWriter().int8(END).varint(count));
      out.flush();
    }
  }

  /** A key with its value at the time of the backup. */
  public record Item(Key key, long expiryMillis, byte[] value) {}

  /** Reads a backup. Belongs to one thread at a time. */
  public static final class Reader {
    private final BlockStream.Reader blocks;
    private long count;

    public Reader(InputStream in) {
      this.blocks = new BlockStream.Reader(in, MAGIC, "backup", MAX_BODY_BYTES);
    }

    /**
     * Returns the next item; null after the last one.
     *
     * @throws IOException if the stream is not a backup, is damaged or ends early; names the offset
     */
    public Item next() throws IOException {
      byte[] body = blocks.next();
      try {
        return item(new ByteReader(body));
      } catch (MalformedException e) {
        throw blocks.damaged(e.getMessage(), e);
      }
    }

    private Item item(ByteReader in) {
      int kind = in.uint8();
      if (kind == ITEM) {
        count++;
        return new Item(new Key(in.block()), in.varint(), in.block());
      }
      if (kind != END) {
        throw in.malformed("an item of kind " + kind + ", which a newer release may have written");
      }
      long written = in.varint();
      if (written != count) {
        throw in.malformed(written + " items expected, " + count + " found");
      }
      return null;
    }
  }
}
