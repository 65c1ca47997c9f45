package io.quorate.geodns;

import io.netty.buffer.ByteBuf;

/**
 * The client's network, as sent by its resolver.
 *
 * @param address an address of full length, with zeros after the prefix
 * @see <a href="https://www.rfc-editor.org/rfc/rfc7871">RFC 7871, client subnet</a>
 */
record EdnsClientSubnet(byte[] address, int prefixLength) {
  static final int CODE = 8;
  private static final int IPV4 = 1;
  private static final int IPV6 = 2;

  /**
   * Reads the option's data.
   *
   * @throws IllegalArgumentException if the data violates the RFC
   */
  static EdnsClientSubnet read(ByteBuf data) {
    require(data.readableBytes() >= 4);
    int family = data.readUnsignedShort();
    require(family == IPV4 || family == IPV6);
    byte[] address = new byte[family == IPV4 ? 4 : 16];
    int prefixLength = data.readUnsignedByte();
    int scope = data.readUnsignedByte();
    int bytes = (prefixLength + 7) / 8;
    require(scope == 0 && bytes <= address.length && data.readableBytes() == bytes);
    data.readBytes(address, 0, bytes);
    require(prefixLength % 8 == 0 || (address[bytes - 1] & 0xFF >>> prefixLength % 8) == 0);
    return new EdnsClientSubnet(address, prefixLength);
  }

  private static void require(boolean condition) {
    if (!condition) {
      throw new IllegalArgumentException("malformed client subnet");
    }
  }

  /** Writes the option for an answer that is valid for {@code scope} leading bits. */
  void write(ByteBuf out, int scope) {
    int bytes = (prefixLength + 7) / 8;
    out.writeShort(CODE);
    out.writeShort(4 + bytes);
    out.writeShort(address.length == 4 ? IPV4 : IPV6);
    out.writeByte(prefixLength);
    out.writeByte(scope);
    out.writeBytes(address, 0, bytes);
  }
}
