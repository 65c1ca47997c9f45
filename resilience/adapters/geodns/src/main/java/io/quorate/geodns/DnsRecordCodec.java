package io.quorate.geodns;

import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.dns.DefaultDnsRawRecord;
import io.netty.handler.codec.dns.DnsQuestion;
import io.netty.handler.codec.dns.DnsRawRecord;
import io.netty.handler.codec.dns.DnsRecord;
import io.netty.handler.codec.dns.DnsRecordDecoder;
import io.netty.handler.codec.dns.DnsRecordEncoder;
import io.netty.handler.codec.dns.DnsRecordType;

/** Decodes and encodes records. Repeats questions byte for byte, and compresses answers. */
final class DnsRecordCodec implements DnsRecordDecoder, DnsRecordEncoder {
  /** A pointer to the name of the question, which follows the header. */
  private static final int QUESTION_NAME = 0xC00C;

  /** Type, class, time to live and length of the data. */
  private static final int FIXED_BYTES = 10;

  /** A record with the name of the question. */
  static final class Answer extends DefaultDnsRawRecord {
    Answer(DnsRecordType type, int timeToLive, ByteBuf data) {
      super(".", type, timeToLive, data);
    }
  }

  /** The encoded size of a record of a response, or one byte more. */
  static int sizeBytes(DnsRecord record) {
    if (record instanceof VerbatimDnsQuestion question) {
      return question.bytes().length;
    }
    int name = record instanceof Answer ? Short.BYTES : record.name().length() + 1;
    return name + FIXED_BYTES + ((DnsRawRecord) record).content().readableBytes();
  }

  @Override
  public DnsQuestion decodeQuestion(ByteBuf in) {
    return VerbatimDnsQuestion.read(in);
  }

  @Override
  public <T extends DnsRecord> T decodeRecord(ByteBuf in) throws Exception {
    return DnsRecordDecoder.DEFAULT.decodeRecord(in);
  }

  @Override
  public void encodeQuestion(DnsQuestion question, ByteBuf out) {
    out.writeBytes(((VerbatimDnsQuestion) question).bytes());
  }

  @Override
  public void encodeRecord(DnsRecord record, ByteBuf out) throws Exception {
    if (record instanceof Answer answer) {
      ByteBuf data = answer.content();
      out.writeShort(QUESTION_NAME)
          .writeShort(answer.type().intValue())
          .writeShort(answer.dnsClass())
          .writeInt((int) answer.timeToLive())
          .writeShort(data.readableBytes())
          .writeBytes(data, data.readerIndex(), data.readableBytes());
    } else {
      DnsRecordEncoder.DEFAULT.encodeRecord(record, out);
    }
  }
}
