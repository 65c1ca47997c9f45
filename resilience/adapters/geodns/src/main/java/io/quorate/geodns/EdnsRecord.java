package io.quorate.geodns;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.dns.DefaultDnsRawRecord;
import io.netty.handler.codec.dns.DnsQuery;
import io.netty.handler.codec.dns.DnsRawRecord;
import io.netty.handler.codec.dns.DnsRecord;
import io.netty.handler.codec.dns.DnsRecordType;
import io.netty.handler.codec.dns.DnsSection;

/**
 * The OPT record of a query.
 *
 * @param payloadBytes the longest answer that the client accepts over UDP
 * @param dnssec the DO bit, which is returned
 * @param subnet the client's network; null if it is not given
 * @see <a href="https://www.rfc-editor.org/rfc/rfc6891">RFC 6891, EDNS(0)</a>
 */
record EdnsRecord(
    boolean present, int version, int payloadBytes, boolean dnssec, EdnsClientSubnet subnet) {
  static final int BAD_VERSION = 16;

  private static final int LEAST_PAYLOAD_BYTES = 512;

  /** Small enough to pass every network without fragmentation. */
  private static final int OWN_PAYLOAD_BYTES = 1232;

  private static final int DNSSEC_OK = 0x8000;

  private static final EdnsRecord NONE = new EdnsRecord(false, 0, LEAST_PAYLOAD_BYTES, false, null);

  /** For answers to a query whose OPT record cannot be read. */
  static final EdnsRecord UNREADABLE = new EdnsRecord(true, 0, LEAST_PAYLOAD_BYTES, false, null);

  /**
   * Reads the OPT record, if there is one.
   *
   * @throws IllegalArgumentException if there are several, or one is malformed
   */
  static EdnsRecord of(DnsQuery query) {
    EdnsRecord edns = NONE;
    for (int i = 0; i < query.count(DnsSection.ADDITIONAL); i++) {
      DnsRecord record = query.recordAt(DnsSection.ADDITIONAL, i);
      if (record.type().equals(DnsRecordType.OPT)) {
        if (edns != NONE || !(record instanceof DnsRawRecord opt)) {
          throw new IllegalArgumentException("more than one OPT record");
        }
        edns =
            new EdnsRecord(
                true,
                (int) (record.timeToLive() >>> 16 & 0xFF),
                Math.min(
                    OWN_PAYLOAD_BYTES, Math.max(LEAST_PAYLOAD_BYTES, record.dnsClass() & 0xFFFF)),
                (record.timeToLive() & DNSSEC_OK) != 0,
                subnet(opt.content().duplicate()));
      }
    }
    return edns;
  }

  private static EdnsClientSubnet subnet(ByteBuf options) {
    EdnsClientSubnet subnet = null;
    while (options.isReadable()) {
      int code = options.readableBytes() < 4 ? -1 : options.readUnsignedShort();
      int length = code < 0 ? 0 : options.readUnsignedShort();
      if (code < 0 || length > options.readableBytes()) {
        throw new IllegalArgumentException("malformed option");
      }
      ByteBuf data = options.readSlice(length);
      if (code == EdnsClientSubnet.CODE) {
        subnet = EdnsClientSubnet.read(data);
      }
    }
    return subnet;
  }

  /**
   * The OPT record of the response.
   *
   * @param responseCode the complete code, whose upper bits are stored in this record
   * @param scope the number of leading bits of the client's address for which the answer is valid
   */
  DnsRecord answer(int responseCode, int scope) {
    ByteBuf options = Unpooled.buffer();
    if (subnet != null) {
      subnet.write(
          options, subnet.prefixLength() == 0 ? 0 : Math.min(scope, 8 * subnet.address().length));
    }
    long flags = (long) (responseCode >>> 4) << 24 | (dnssec ? DNSSEC_OK : 0);
    return new DefaultDnsRawRecord(".", DnsRecordType.OPT, OWN_PAYLOAD_BYTES, flags, options);
  }
}
