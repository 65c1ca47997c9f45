package io.quorate.geodns;

import io.netty.handler.codec.dns.DnsOpCode;
import io.netty.handler.codec.dns.DnsQuery;
import io.netty.handler.codec.dns.DnsQuestion;
import io.netty.handler.codec.dns.DnsResponse;
import io.netty.handler.codec.dns.DnsResponseCode;
import io.netty.handler.codec.dns.DnsSection;
import java.net.InetAddress;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Answers queries, including malformed ones. */
final class DnsResponder {
  private static final Logger log = LoggerFactory.getLogger(DnsResponder.class);
  private static final int HEADER_BYTES = 12;
  private static final int INTERNET = 1;
  private static final int ANY_CLASS = 255;

  private final DnsZone zone;
  private final AtomicLong failures = new AtomicLong();

  DnsResponder(DnsZone zone) {
    this.zone = zone;
  }

  /**
   * Fills in {@code response}, which has the query's id already.
   *
   * @param sender the address of the client's resolver
   * @param datagram whether the response must fit the size given in the query
   */
  void answer(DnsQuery query, DnsResponse response, InetAddress sender, boolean datagram) {
    response.setRecursionDesired(query.isRecursionDesired());
    EdnsRecord edns;
    try {
      edns = EdnsRecord.of(query);
    } catch (IllegalArgumentException e) {
      response.setCode(DnsResponseCode.FORMERR);
      response.addRecord(DnsSection.ADDITIONAL, EdnsRecord.UNREADABLE.answer(0, 0));
      return;
    }
    try {
      answer(query, response, sender, edns);
    } catch (RuntimeException | Error e) {
      // Any failure concerns only this question; the next one is answered.
      long count = failures.incrementAndGet();
      if (Long.bitCount(count) == 1) {
        log.error("DNS query not answered failures={}", count, e);
      }
      clear(response);
      response.setCode(DnsResponseCode.SERVFAIL);
    }
    if (edns.present() && response.count(DnsSection.ADDITIONAL) == 0) {
      response.addRecord(DnsSection.ADDITIONAL, edns.answer(0, 0));
    }
    if (datagram && sizeBytes(response) > edns.payloadBytes()) {
      response.clear(DnsSection.ANSWER);
      response.clear(DnsSection.AUTHORITY);
      response.setTruncated(true);
    }
  }

  private static void clear(DnsResponse response) {
    response.clear(DnsSection.ANSWER);
    response.clear(DnsSection.AUTHORITY);
    response.clear(DnsSection.ADDITIONAL);
  }

  private void answer(DnsQuery query, DnsResponse response, InetAddress sender, EdnsRecord edns) {
    if (!query.opCode().equals(DnsOpCode.QUERY)) {
      response.setCode(DnsResponseCode.NOTIMP);
      return;
    }
    if (query.count(DnsSection.QUESTION) != 1) {
      response.setCode(DnsResponseCode.FORMERR);
      return;
    }
    DnsQuestion question = query.recordAt(DnsSection.QUESTION);
    response.addRecord(DnsSection.QUESTION, question);
    if (edns.version() > 0) {
      response.addRecord(DnsSection.ADDITIONAL, edns.answer(EdnsRecord.BAD_VERSION, 0));
      return;
    }
    DnsClientLocation client = DnsClientLocation.of(edns.subnet(), sender);
    boolean internet = question.dnsClass() == INTERNET || question.dnsClass() == ANY_CLASS;
    DnsZone.Answer answer =
        internet
            ? zone.answer(question.name(), question.type(), client, query.id())
            : DnsZone.Answer.refusal(DnsResponseCode.REFUSED);
    response.setCode(answer.code());
    response.setAuthoritativeAnswer(!answer.code().equals(DnsResponseCode.REFUSED));
    answer.answers().forEach(record -> response.addRecord(DnsSection.ANSWER, record));
    answer.authority().forEach(record -> response.addRecord(DnsSection.AUTHORITY, record));
    if (edns.present()) {
      response.addRecord(
          DnsSection.ADDITIONAL, edns.answer(0, client.scope(answer.prefixLength())));
    }
  }

  /** The encoded size. */
  private static int sizeBytes(DnsResponse response) {
    int size = HEADER_BYTES;
    for (DnsSection section : DnsSection.values()) {
      for (int i = 0; i < response.count(section); i++) {
        size += DnsRecordCodec.sizeBytes(response.recordAt(section, i));
      }
    }
    return size;
  }
}
