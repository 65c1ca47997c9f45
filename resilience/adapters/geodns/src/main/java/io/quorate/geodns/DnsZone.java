package io.quorate.geodns;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.dns.DefaultDnsRawRecord;
import io.netty.handler.codec.dns.DnsRecord;
import io.netty.handler.codec.dns.DnsRecordType;
import io.netty.handler.codec.dns.DnsResponseCode;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The names and records of one zone. Names are in lower case and end with a dot.
 *
 * @see <a href="https://www.rfc-editor.org/rfc/rfc2308">RFC 2308, negative answers</a>
 */
final class DnsZone {
  private static final int SERIAL = 1;
  private static final int REFRESH_SECONDS = 3600;
  private static final int RETRY_SECONDS = 600;
  private static final int EXPIRE_SECONDS = 86_400;

  /** The life of records that do not depend on the health of a region. */
  private static final int LASTING_SECONDS = 3600;

  /** Zone transfers and obsolete mail queries: the types from 251 to 254. */
  private static final int FIRST_REFUSED_TYPE = 251;

  /**
   * The contents of a response.
   *
   * @param authority the zone's SOA record if there are no other records
   * @param prefixLength the number of leading bits of the client's address for which it is valid
   */
  record Answer(
      DnsResponseCode code, List<DnsRecord> answers, List<DnsRecord> authority, int prefixLength) {
    static Answer refusal(DnsResponseCode code) {
      return new Answer(code, List.of(), List.of(), 0);
    }
  }

  private final String name;
  private final List<String> nameServers;
  private final Map<String, HostAddressSource> hosts;
  private final int timeToLive;

  /**
   * @param timeToLive seconds for which answers may be cached, including negative ones
   */
  DnsZone(
      String name, List<String> nameServers, Map<String, HostAddressSource> hosts, int timeToLive) {
    this.name = name;
    this.nameServers = List.copyOf(nameServers);
    this.hosts = Map.copyOf(hosts);
    this.timeToLive = timeToLive;
  }

  /** Returns whether {@code host} is {@code zone} or below it. */
  static boolean isWithin(String host, String zone) {
    return host.equals(zone) || host.endsWith("." + zone) || zone.equals(".");
  }

  /**
   * Answers one question.
   *
   * @param rotation selects the first of several addresses, since most clients use only that one
   */
  Answer answer(String asked, DnsRecordType type, DnsClientLocation client, int rotation) {
    String host = asked.toLowerCase(Locale.ROOT);
    boolean any = type.equals(DnsRecordType.ANY);
    if (!isWithin(host, name) || (!any && isRefused(type))) {
      return Answer.refusal(DnsResponseCode.REFUSED);
    }
    List<DnsRecord> answers = new ArrayList<>();
    if (host.equals(name) && (any || type.equals(DnsRecordType.SOA))) {
      answers.add(new DnsRecordCodec.Answer(DnsRecordType.SOA, timeToLive, soa()));
    }
    if (host.equals(name) && (any || type.equals(DnsRecordType.NS))) {
      nameServers.forEach(server ->
          answers.add(
              new DnsRecordCodec.Answer(DnsRecordType.NS, lastingSeconds(), encoded(server))));
    }
    int prefixLength = 0;
    HostAddressSource leads = hosts.get(host);
    if (leads != null && (any || type.equals(DnsRecordType.A) || type.equals(DnsRecordType.AAAA))) {
      HostAddressSource.Found found = leads.addressesFor(client);
      prefixLength = found.prefixLength();
      int life = leads instanceof HostAddressSource.Fixed ? lastingSeconds() : timeToLive;
      for (InetAddress address : found.addresses()) {
        DnsRecordType own = address instanceof Inet4Address ? DnsRecordType.A : DnsRecordType.AAAA;
        if (any || type.equals(own)) {
          answers.add(
              new DnsRecordCodec.Answer(own, life, Unpooled.wrappedBuffer(address.getAddress())));
        }
      }
      Collections.rotate(answers, rotation);
    }
    return new Answer(
        exists(host) ? DnsResponseCode.NOERROR : DnsResponseCode.NXDOMAIN,
        answers,
        answers.isEmpty()
            ? List.of(new DefaultDnsRawRecord(name, DnsRecordType.SOA, timeToLive, soa()))
            : List.of(),
        prefixLength);
  }

  /** A name exists if it is the zone's name, has records, or has a subdomain with records. */
  private boolean exists(String host) {
    return host.equals(name) || hosts.keySet().stream().anyMatch(known -> isWithin(known, host));
  }

  private ByteBuf soa() {
    ByteBuf data = encoded(nameServers.get(0));
    data.writeBytes(encoded("hostmaster." + (name.equals(".") ? "" : name)));
    data.writeInt(SERIAL);
    data.writeInt(REFRESH_SECONDS);
    data.writeInt(RETRY_SECONDS);
    data.writeInt(EXPIRE_SECONDS);
    return data.writeInt(timeToLive);
  }

  private int lastingSeconds() {
    return Math.max(LASTING_SECONDS, timeToLive);
  }

  private static boolean isRefused(DnsRecordType type) {
    return type.intValue() >= FIRST_REFUSED_TYPE && type.intValue() < DnsRecordType.ANY.intValue();
  }

  private static ByteBuf encoded(String host) {
    ByteBuf out = Unpooled.buffer();
    for (String label : host.split("\\.")) {
      byte[] bytes = label.getBytes(StandardCharsets.US_ASCII);
      out.writeByte(bytes.length);
      out.writeBytes(bytes);
    }
    return out.writeByte(0);
  }
}
