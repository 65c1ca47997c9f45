package io.quorate.core.pubsub.host;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lsm.FileExtent;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * A block without the bytes that batch files already have.
 *
 * <pre>
 * int8 version 1 | varint length of the block | int32 CRC32C of the block | varint parts
 * for each part: block of the bytes before it | varint file | varint position | varint length
 * the bytes after the last part
 * </pre>
 */
final class BlockRecipe {
  private static final int VERSION = 1;
  private static final int MIN_PART_BYTES = 4;

  /** Parts with gaps of up to this size are read together. */
  private static final int MAX_GAP_BYTES = 64 << 10;

  private static final int MAX_READ_BYTES = 256 << 10;

  /** A block must not take more reads than this, nor more than so many times its bytes. */
  private static final int MAX_READS = 8;

  private static final int MAX_READ_FACTOR = 20;

  /** The {@code length} bytes from {@code at} in the block are in file number {@code file}. */
  record Part(int at, int length, int file, long position) {
    long end() {
      return position + length;
    }
  }

  private BlockRecipe() {}

  /** Returns whether a block of {@code length} bytes would be too slow to read from its parts. */
  static boolean areScattered(List<Part> parts, int length) {
    int reads = 0;
    long bytes = 0;
    for (int first = 0, end; first < parts.size(); first = end) {
      end = endOfRead(parts, first);
      reads++;
      bytes += parts.get(end - 1).end() - parts.get(first).position;
    }
    return reads > MAX_READS || bytes > (long) MAX_READ_FACTOR * length;
  }

  /** Encodes the first {@code length} bytes; {@code parts} are in their order in the block. */
  static byte[] encode(byte[] block, int length, List<Part> parts) {
    ByteWriter out = new ByteWriter(32 * (parts.size() + 1));
    out.int8(VERSION).varint(length).int32(FileExtent.crcOf(block, length)).varint(parts.size());
    int at = 0;
    for (Part part : parts) {
      out.varint(part.at - at).bytes(block, at, part.at - at);
      out.varint(part.file).varint(part.position).varint(part.length);
      at = part.at + part.length;
    }
    return out.bytes(block, at, length - at).finish();
  }

  /**
   * Returns the block. Blocks.
   *
   * @throws CorruptionException if a part is damaged
   */
  static byte[] assemble(byte[] recipe, List<StorageFile> files) {
    ByteReader in = new ByteReader(recipe);
    in.expectVersion(VERSION, "recipe of a block");
    byte[] block = new byte[in.varint(Integer.MAX_VALUE, "length")];
    int crc = in.int32();
    List<Part> parts = new ArrayList<>();
    int at = 0;
    for (int left = in.count(MIN_PART_BYTES, "parts"); left > 0; left--) {
      int before = in.varint(block.length - at, "bytes before a part");
      System.arraycopy(recipe, in.skip(before), block, at, before);
      at += before;
      int file = in.varint(files.size() - 1, "file");
      long position = in.varint();
      parts.add(new Part(at, in.varint(block.length - at, "length of a part"), file, position));
      at += parts.getLast().length;
    }
    System.arraycopy(recipe, in.skip(block.length - at), block, at, block.length - at);
    in.expectEnd();
    byte[] buffer = {};
    for (int first = 0, end; first < parts.size(); first = end) {
      end = endOfRead(parts, first);
      buffer = read(files.get(parts.get(first).file), parts.subList(first, end), block, buffer);
    }
    if (FileExtent.crcOf(block, block.length) != crc) {
      throw new CorruptionException(
          files.get(parts.getFirst().file).path(),
          parts.getFirst().position,
          "the messages from here to offset "
              + parts.getLast().end()
              + " of "
              + files.get(parts.getLast().file).path()
              + " do not match their checksum");
    }
    return block;
  }

  private static int endOfRead(List<Part> parts, int first) {
    int end = first + 1;
    for (; end < parts.size(); end++) {
      Part next = parts.get(end);
      long gap = next.position - parts.get(end - 1).end();
      if (next.file != parts.get(first).file
          || gap < 0
          || gap > MAX_GAP_BYTES
          || next.end() - parts.get(first).position > MAX_READ_BYTES) {
        break;
      }
    }
    return end;
  }

  /**
   * Returns the buffer for the next read. A file that is too short leaves wrong bytes, which the
   * checksum of the block finds.
   */
  private static byte[] read(StorageFile file, List<Part> parts, byte[] block, byte[] buffer) {
    Part first = parts.getFirst();
    if (parts.size() == 1) {
      file.read(first.position, ByteBuffer.wrap(block, first.at, first.length));
      return buffer;
    }
    int length = (int) (parts.getLast().end() - first.position);
    byte[] all = buffer.length < length ? new byte[length] : buffer;
    file.read(first.position, ByteBuffer.wrap(all, 0, length));
    for (Part part : parts) {
      System.arraycopy(all, (int) (part.position - first.position), block, part.at, part.length);
    }
    return all;
  }
}
