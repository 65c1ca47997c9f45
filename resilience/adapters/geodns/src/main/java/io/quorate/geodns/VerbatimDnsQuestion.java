package io.quorate.geodns;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.CorruptedFrameException;
import io.netty.handler.codec.dns.DnsQuestion;
import io.netty.handler.codec.dns.DnsRecordType;

/**
 * A question with its bytes. A resolver discards a response unless it repeats them, and Netty's own
 * questions convert names that are not ASCII.
 *
 * @param name with {@code ?} for each dot within a label and each byte that is not ASCII, so that
 *     such a label matches no label of the zone
 */
record VerbatimDnsQuestion(String name, DnsRecordType type, int dnsClass, byte[] bytes)
    implements DnsQuestion {
  private static final int MAX_LABEL_BYTES = 63;
  private static final int MAX_NAME_BYTES = 255;

  /** Reads a question. Its name is the first of the message, so it cannot be compressed. */
  static VerbatimDnsQuestion read(ByteBuf in) {
    int start = in.readerIndex();
    StringBuilder name = new StringBuilder();
    for (int length = in.readUnsignedByte(); length > 0; length = in.readUnsignedByte()) {
      if (length > MAX_LABEL_BYTES || name.length() + length + 2 > MAX_NAME_BYTES) {
        throw new CorruptedFrameException("malformed name in a question");
      }
      for (int i = 0; i < length; i++) {
        byte next = in.readByte();
        name.append(next < 0 || next == '.' ? '?' : (char) next);
      }
      name.append('.');
    }
    DnsRecordType type = DnsRecordType.valueOf(in.readUnsignedShort());
    int dnsClass = in.readUnsignedShort();
    byte[] bytes = ByteBufUtil.getBytes(in, start, in.readerIndex() - start);
    return new VerbatimDnsQuestion(name.isEmpty() ? "." : name.toString(), type, dnsClass, bytes);
  }

  @Override
  public long timeToLive() {
    return 0;
  }
}
