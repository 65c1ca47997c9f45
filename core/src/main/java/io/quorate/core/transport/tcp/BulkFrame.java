package io.quorate.core.transport.tcp;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * The head of a frame on a bulk connection, after the handshake. The content follows.
 *
 * <pre>
 * bytes  content
 *     4  CRC32C of the rest of the head, and of the content unless the kind is 2
 *     4  the number of the request. The accepting side begins with an empty answer to number 0
 *     4  in a request, its time-out in milliseconds, at least 3; in an answer its kind: 0 for content,
 *        1 for a refusal with text, 2 for content that TLS protects or that stays on one machine
 *     4  the length of the content
 * </pre>
 */
record BulkFrame(int crc, int id, int argument, int length) {
  static final int BYTES = 16;
  static final int ANSWER = 0;
  static final int REFUSAL = 1;
  static final int UNCHECKED_ANSWER = 2;
  static final int MIN_TIMEOUT_MILLIS = 3;

  /** The head for {@code content}, whose position stays. */
  static ByteBuf head(ByteBufAllocator allocator, int id, int argument, ByteBuffer content) {
    BulkFrame frame = new BulkFrame(0, id, argument, content.remaining());
    CRC32C crc = frame.beginChecksum();
    frame.check(crc, content);
    ByteBuf out = allocator.directBuffer(BYTES).writeInt((int) crc.getValue());
    return out.writeInt(id).writeInt(argument).writeInt(content.remaining());
  }

  /** Adds a part of the content to the checksum. */
  void check(CRC32C sum, ByteBuffer part) {
    if (argument != UNCHECKED_ANSWER) {
      sum.update(part.duplicate());
    }
  }

  /** The checksum before the content. */
  CRC32C beginChecksum() {
    CRC32C sum = new CRC32C();
    sum.update(ByteBuffer.allocate(BYTES).putInt(id).putInt(argument).putInt(length).flip());
    return sum;
  }
}
