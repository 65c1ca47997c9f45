package io.quorate.core.pubsub;

import static io.quorate.core.codec.ByteWriter.varintBytes;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.broker.BrokerMessageAccess;
import io.quorate.core.pubsub.broker.Fields;
import io.quorate.core.pubsub.broker.protocol.ProducerSequence;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Gives brokers access to the internals of messages. */
final class BrokerMessageCodec implements BrokerMessageAccess {
  private static final int MIN_SHARED_BYTES = 1 << 10;

  /** A shared payload is at least this fraction of its array. */
  private static final int SHARED_PARTS = 2;

  /** Checks the arguments as the broker does. */
  static Message.Stamp stamp(String producer, long sequence) {
    return stamp(new ProducerSequence(producer, sequence));
  }

  private static Message.Stamp stamp(ProducerSequence id) {
    return new Message.Stamp(id.producer(), id.sequence());
  }

  @Override
  public void write(ByteWriter out, Message message) {
    if (hasTexts(message)) {
      out.text(message.rawKey()).varint(message.headers().size());
      message.headers().forEach((name, value) -> out.text(name).text(value));
    } else {
      // An empty key, and no headers.
      out.int16(0);
    }
    Fields.write(out, producerOf(message));
    out.block(message.rawPayload());
  }

  private static boolean hasTexts(Message message) {
    return !message.rawKey().isEmpty() || !message.headers().isEmpty();
  }

  @Override
  public int minBytes(Message message) {
    int bytes = message.sizeBytes() + varintBytes(message.rawKey().length());
    bytes += varintBytes(message.headers().size()) + 1 + varintBytes(message.rawPayload().length);
    if (!message.headers().isEmpty()) {
      for (var header : message.headers().entrySet()) {
        bytes += varintBytes(header.getKey().length()) + varintBytes(header.getValue().length());
      }
    }
    if (message.producer().isPresent()) {
      Message.Stamp id = message.producer().get();
      bytes += varintBytes(id.producer().length()) + id.producer().length();
      bytes += varintBytes(id.sequence());
    }
    return bytes;
  }

  @Override
  public Message read(ByteReader in) {
    return read(in, false);
  }

  @Override
  public Message readSharing(ByteReader in) {
    return read(in, true);
  }

  private static Message read(ByteReader in, boolean mayShare) {
    String key = Fields.key(in);
    int count = Fields.headerCount(in);
    SortedMap<String, String> headers = count == 0 ? Message.NO_HEADERS : headers(in, count);
    Message.Stamp producer = Fields.producer(in).map(BrokerMessageCodec::stamp).orElse(null);
    int length = in.varint(in.remaining(), "block");
    // A message that the application keeps holds the whole array in the heap.
    return mayShare && length >= Math.max(MIN_SHARED_BYTES, in.array().length / SHARED_PARTS)
        ? Message.sharing(
            key, headers, ByteBuffer.wrap(in.array(), in.skip(length), length), producer)
        : Message.owning(key, headers, in.bytes(length), producer);
  }

  private static SortedMap<String, String> headers(ByteReader in, int count) {
    SortedMap<String, String> headers = new TreeMap<>();
    for (int i = 0; i < count; i++) {
      headers.put(Fields.headerName(in), Fields.headerValue(in));
    }
    return Collections.unmodifiableSortedMap(headers);
  }

  @Override
  public Optional<ProducerSequence> producerOf(Message message) {
    return message.producer().map(id -> new ProducerSequence(id.producer(), id.sequence()));
  }

  @Override
  public Message asStored(Message message) {
    return message.asStored();
  }
}
