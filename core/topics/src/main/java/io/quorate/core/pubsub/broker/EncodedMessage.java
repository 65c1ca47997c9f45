package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.broker.protocol.ProducerSequence;
import java.util.Arrays;

/**
 * A message in the format of {@link BrokerMessageAccess}, with the few fields that a broker needs.
 * Brokers store and deliver these bytes, and only subscribers decode them. The bytes may be a part
 * of a larger array. Immutable.
 */
public final class EncodedMessage {
  /** The bytes of an object that is kept are copied if they are less than this part of an array. */
  static final int SHARED_PARTS = 4;

  private static final BrokerMessageAccess MESSAGES = MessageAccessHolder.get();

  final byte[] array;
  final int from;
  final int length;

  /** True if the message has the header by which {@link DeadLetterRouter} addresses a group. */
  final boolean isRequeued;

  /** Null if the message has none. */
  final ProducerSequence producer;

  private final String key;
  private final int sizeBytes;

  EncodedMessage(
      byte[] array,
      int from,
      int length,
      String key,
      int sizeBytes,
      boolean isRequeued,
      ProducerSequence producer) {
    this.array = array;
    this.from = from;
    this.length = length;
    this.key = key;
    this.sizeBytes = sizeBytes;
    this.isRequeued = isRequeued;
    this.producer = producer;
  }

  /** Encodes {@code message}, without its delivery time. */
  public static EncodedMessage of(Message message) {
    ByteWriter out = new ByteWriter(MESSAGES.minBytes(message));
    MESSAGES.write(out, message);
    return new EncodedMessage(
        out.array(),
        0,
        out.size(),
        PartitionEntry.keyOf(message),
        message.sizeBytes(),
        message.headers().containsKey(DeadLetterRouter.ADDRESSEE),
        MESSAGES.producerOf(message).orElse(null));
  }

  /** Checks the next message as its codec does, but leaves the bytes in the array of {@code in}. */
  static EncodedMessage read(ByteReader in) {
    int from = in.position();
    String key = Fields.key(in);
    int sizeBytes = key.length();
    boolean isRequeued = false;
    boolean isSorted = true;
    String former = null;
    for (int left = Fields.headerCount(in); left > 0; left--) {
      String name = Fields.headerName(in);
      sizeBytes += name.length() + Fields.headerValue(in).length();
      isRequeued |= name.equals(DeadLetterRouter.ADDRESSEE);
      isSorted &= former == null || former.compareTo(name) < 0;
      former = name;
    }
    ProducerSequence producer = Fields.producer(in).orElse(null);
    int payloadBytes = in.varint(in.remaining(), "block");
    int length = in.skip(payloadBytes) + payloadBytes - from;
    EncodedMessage message =
        new EncodedMessage(
            in.array(), from, length, key, sizeBytes + payloadBytes, isRequeued, producer);
    // Equal messages must have equal bytes, and a repeated header counts once.
    return isSorted ? message : of(message.decode());
  }

  /** Returns the message. A large payload shares the array, and a small one is copied. */
  public Message decode() {
    return MESSAGES.readSharing(new ByteReader(array, from, length));
  }

  /** The key; empty if the message has none. */
  public String key() {
    return key;
  }

  /** As {@link Message#sizeBytes}. */
  public int sizeBytes() {
    return sizeBytes;
  }

  /** Returns whether the payload is empty. */
  public boolean isTombstone() {
    // An empty payload leaves its length, 0, as the last byte.
    return array[from + length - 1] == 0 && payloadBytes() == 0;
  }

  /** The number of last bytes that this message has in common with its {@link #asStored} form. */
  int storedSuffixBytes() {
    return producer == null ? length : payloadBytes();
  }

  private int payloadBytes() {
    ByteReader in = new ByteReader(array, from, length);
    in.skip(Fields.number(in));
    for (int texts = 2 * Fields.number(in); texts > 0; texts--) {
      in.skip(Fields.number(in));
    }
    Fields.producer(in);
    return Fields.number(in);
  }

  /** As {@link BrokerMessageAccess#asStored}. */
  EncodedMessage asStored() {
    return producer == null ? this : of(MESSAGES.asStored(decode()));
  }

  /** Returns this message in a form that does not keep a much larger array in the heap. */
  EncodedMessage detached() {
    if (length >= array.length / SHARED_PARTS) {
      return this;
    }
    byte[] own = Arrays.copyOfRange(array, from, from + length);
    return new EncodedMessage(own, 0, length, key, sizeBytes, isRequeued, producer);
  }

  void write(ByteWriter out) {
    out.bytes(array, from, length);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof EncodedMessage that
        && Arrays.equals(
            array, from, from + length, that.array, that.from, that.from + that.length);
  }

  @Override
  public int hashCode() {
    return 31 * key.hashCode() + length;
  }

  @Override
  public String toString() {
    return decode().toString();
  }
}
