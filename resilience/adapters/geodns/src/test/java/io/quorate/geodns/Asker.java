package io.quorate.geodns;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.socket.DatagramPacket;
import io.netty.handler.codec.dns.DatagramDnsQuery;
import io.netty.handler.codec.dns.DatagramDnsQueryEncoder;
import io.netty.handler.codec.dns.DatagramDnsResponse;
import io.netty.handler.codec.dns.DatagramDnsResponseDecoder;
import io.netty.handler.codec.dns.DatagramDnsResponseEncoder;
import io.netty.handler.codec.dns.DefaultDnsQuestion;
import io.netty.handler.codec.dns.DefaultDnsRawRecord;
import io.netty.handler.codec.dns.DnsRawRecord;
import io.netty.handler.codec.dns.DnsRecord;
import io.netty.handler.codec.dns.DnsRecordType;
import io.netty.handler.codec.dns.DnsResponse;
import io.netty.handler.codec.dns.DnsSection;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;

/** Sends queries to a zone's UDP handlers without a socket, as a resolver at 198.51.100.9. */
final class Asker implements AutoCloseable {
  static final InetSocketAddress RESOLVER =
      new InetSocketAddress(IpAddressParser.of("198.51.100.9"), 4242);
  private static final InetSocketAddress SERVER =
      new InetSocketAddress(IpAddressParser.of("192.0.2.53"), 53);

  private final List<DnsResponse> received = new ArrayList<>();
  private final EmbeddedChannel server;
  private final EmbeddedChannel client =
      new EmbeddedChannel(new DatagramDnsQueryEncoder(), new DatagramDnsResponseDecoder());

  Asker(GeoDns.Builder zone) {
    server =
        new EmbeddedChannel(
            new UdpQueryDecoder(),
            new DatagramDnsResponseEncoder(new DnsRecordCodec()),
            new UdpQueryHandler(zone.responder()));
  }

  /** The bytes of a query; {@code options} is the data of its OPT record, null for none. */
  byte[] query(String name, DnsRecordType type, int payloadBytes, int version, byte[] options) {
    DatagramDnsQuery query = new DatagramDnsQuery(RESOLVER, SERVER, 77);
    query.addRecord(DnsSection.QUESTION, new DefaultDnsQuestion(name, type));
    if (options != null) {
      query.addRecord(
          DnsSection.ADDITIONAL,
          new DefaultDnsRawRecord(
              ".",
              DnsRecordType.OPT,
              payloadBytes,
              (long) version << 16,
              Unpooled.wrappedBuffer(options)));
    }
    client.writeOutbound(query);
    DatagramPacket packet = client.readOutbound();
    byte[] bytes = ByteBufUtil.getBytes(packet.content());
    packet.release();
    return bytes;
  }

  /** Sends a packet and returns the response; null if there is none. */
  byte[] send(byte[] packet) {
    server.writeInbound(new DatagramPacket(Unpooled.wrappedBuffer(packet), SERVER, RESOLVER));
    server.checkException();
    DatagramPacket answer = server.readOutbound();
    if (answer == null) {
      return null;
    }
    byte[] bytes = ByteBufUtil.getBytes(answer.content());
    answer.release();
    return bytes;
  }

  DatagramDnsResponse read(byte[] answer) {
    client.writeInbound(new DatagramPacket(Unpooled.wrappedBuffer(answer), RESOLVER, SERVER));
    DatagramDnsResponse response = client.readInbound();
    received.add(response);
    return response;
  }

  @Override
  public void close() {
    received.forEach(DnsResponse::release);
    received.clear();
  }

  DatagramDnsResponse ask(String name, DnsRecordType type) {
    return read(send(query(name, type, 0, 0, null)));
  }

  /** Sends a query for a client in {@code network}, such as 203.0.113.0/24. */
  DatagramDnsResponse askFrom(String network, String name, DnsRecordType type) {
    String[] parts = network.split("/");
    ByteBuf option = Unpooled.buffer();
    new EdnsClientSubnet(IpAddressParser.parse(parts[0]), Integer.parseInt(parts[1]))
        .write(option, 0);
    return read(send(query(name, type, 1232, 0, ByteBufUtil.getBytes(option))));
  }

  /** The data of the records of one section: addresses as text, others by their type. */
  static List<String> data(DnsResponse response, DnsSection section) {
    List<String> data = new ArrayList<>();
    for (int i = 0; i < response.count(section); i++) {
      DnsRecord record = response.recordAt(section, i);
      boolean isAddress =
          record.type().equals(DnsRecordType.A) || record.type().equals(DnsRecordType.AAAA);
      data.add(
          isAddress
              ? IpAddressParser.of(ByteBufUtil.getBytes(((DnsRawRecord) record).content()))
                  .getHostAddress()
              : record.type().name());
    }
    return data;
  }

  static List<String> answers(DnsResponse response) {
    return data(response, DnsSection.ANSWER);
  }

  /** The scope given in the response: the number of leading bits for which the answer is valid. */
  static int scope(DnsResponse response) {
    DnsRawRecord opt = response.recordAt(DnsSection.ADDITIONAL);
    return opt.content().getUnsignedByte(opt.content().readerIndex() + 7);
  }
}
