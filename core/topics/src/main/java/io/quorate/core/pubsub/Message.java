package io.quorate.core.pubsub;

import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.pubsub.broker.BrokerLimits;
import io.quorate.core.pubsub.broker.MessageAccessHolder;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** A message to publish: a payload, and a key, headers and a producer's sequence. Immutable. */
public final class Message {
  static final SortedMap<String, String> NO_HEADERS =
      Collections.unmodifiableSortedMap(new TreeMap<>());

  /** By its identity, marks an empty payload that a publisher has given as a value. */
  private static final byte[] EMPTY_VALUE = new byte[0];

  private static final Instant LAST_TIME = Instant.parse("9999-12-31T23:59:59.999Z");

  static {
    MessageAccessHolder.set(new BrokerMessageCodec());
  }

  /** The arguments of {@link #withProducer}. */
  record Stamp(String producer, long sequence) {}

  private final String key;
  private final SortedMap<String, String> headers;

  /** Null if the payload is {@link #shared}. */
  private final byte[] payload;

  /** The payload as a part of a larger array; null unless a broker has delivered a large one. */
  private final SharedPayload shared;

  private final Stamp producer;
  private final int sizeBytes;

  /** 0 if it is to be delivered at once. */
  private final long deliverAtMillis;

  private Message(String key, SortedMap<String, String> headers, byte[] payload, Stamp producer) {
    this(key, headers, payload, producer, 0);
  }

  private Message(
      String key,
      SortedMap<String, String> headers,
      byte[] payload,
      Stamp producer,
      long deliverAtMillis) {
    this(key, headers, payload, null, producer, deliverAtMillis);
  }

  private Message(
      String key,
      SortedMap<String, String> headers,
      byte[] payload,
      SharedPayload shared,
      Stamp producer,
      long deliverAtMillis) {
    this.shared = shared;
    this.deliverAtMillis = deliverAtMillis;
    this.key = key;
    this.headers = headers;
    this.payload = payload;
    this.producer = producer;
    int size = key.length() + payloadBytes();
    if (!headers.isEmpty()) {
      for (var header : headers.entrySet()) {
        size += header.getKey().length() + header.getValue().length();
      }
    }
    this.sizeBytes = size;
  }

  /** A message without key and headers; {@code payload} is copied. */
  public static Message of(byte[] payload) {
    return wrap(payload.clone());
  }

  /** As {@link #of(byte[])} without a copy: do not change {@code payload} afterwards. */
  public static Message wrap(byte[] payload) {
    Objects.requireNonNull(payload, "payload");
    return new Message("", NO_HEADERS, payload.length == 0 ? EMPTY_VALUE : payload, null);
  }

  /** A message whose payload is {@code text} in UTF-8. */
  public static Message of(String text) {
    return wrap(text.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * A message as another system has delivered it, for implementations of {@link MessageBus}. The
   * limits of key and headers do not apply: they are checked when a message is published.
   *
   * @param key empty if the message has none
   * @param payload not copied: do not change it afterwards
   */
  public static Message received(String key, Map<String, String> headers, byte[] payload) {
    Objects.requireNonNull(payload, "payload");
    SortedMap<String, String> sorted = new TreeMap<>();
    headers.forEach((name, value) ->
        sorted.put(Text.excerpt(name, name.length()), Text.excerpt(value, value.length())));
    return new Message(
        Text.excerpt(key, key.length()), Collections.unmodifiableSortedMap(sorted), payload, null);
  }

  /**
   * A message without payload, which deletes {@code key} from a compacted topic. Such a topic
   * refuses any other message with an empty payload, unless a bus has delivered it.
   */
  public static Message tombstone(String key) {
    return new Message("", NO_HEADERS, new byte[0], null).withKey(key);
  }

  /**
   * Returns whether a compacted topic would mistake this message for a {@link #tombstone}, for
   * implementations of {@link MessageBus}.
   *
   * @hidden
   */
  public boolean isEmptyValue() {
    return payload == EMPTY_VALUE && !key.isEmpty();
  }

  /**
   * The failure for an {@linkplain #isEmptyValue empty value} in the compacted {@code topic}.
   *
   * @hidden
   */
  public static RefusedException refusalOfEmptyValue(String topic) {
    return new RefusedException(
        "an empty value would delete its key from the compacted topic "
            + topic
            + "; publish Message.tombstone(key) to delete it, or a value of at least one byte");
  }

  /** As {@link #of(byte[])}, and takes ownership of {@code payload}. */
  static Message owning(
      String key, SortedMap<String, String> headers, byte[] payload, Stamp producer) {
    return new Message(key, headers, payload, producer);
  }

  /** As {@link #owning}, for a payload in a larger array that never changes. */
  static Message sharing(
      String key, SortedMap<String, String> headers, ByteBuffer payload, Stamp producer) {
    return new Message(key, headers, null, new SharedPayload(payload), producer, 0);
  }

  /**
   * With {@code key}: messages of one key stay in order.
   *
   * @param key 1 to 1,024 characters
   * @throws IllegalArgumentException if it is empty or too long, or was cut through an emoji
   */
  public Message withKey(String key) {
    if (key.isEmpty()) {
      throw new IllegalArgumentException("key must have 1 to 1024 characters, was \"\"");
    }
    requireKey(key);
    return new Message(
        Text.requireWellFormed("key", key), headers, rawPayload(), producer, deliverAtMillis);
  }

  private static void requireKey(String key) {
    if (key.length() > BrokerLimits.MAX_KEY_LENGTH) {
      throw new IllegalArgumentException(
          "key must have 1 to "
              + BrokerLimits.MAX_KEY_LENGTH
              + " characters, was "
              + Text.quote(key));
    }
  }

  /**
   * With one header more, or another value of it; at most 64. A header of 8,192 bytes, such as W3C
   * baggage, fits.
   *
   * @param name 1 to 4,096 characters
   * @param value at most 12,288 bytes of UTF-8
   * @throws IllegalArgumentException if there are too many headers, this one is too long, or it was
   *     cut through an emoji
   */
  public Message withHeader(String name, String value) {
    Objects.requireNonNull(value, "value");
    requireHeader(name, value);
    Text.requireWellFormed("the name of a header", name);
    Text.requireWellFormed("header " + name, value);
    SortedMap<String, String> more = new TreeMap<>(headers);
    more.put(name, value);
    if (more.size() > BrokerLimits.MAX_HEADERS) {
      throw new IllegalArgumentException("more than " + BrokerLimits.MAX_HEADERS + " headers");
    }
    return relabelled(more);
  }

  private static void requireHeader(String name, String value) {
    if (name.isEmpty() || name.length() > BrokerLimits.MAX_HEADER_LENGTH) {
      throw new IllegalArgumentException(
          "the name of a header must have 1 to "
              + BrokerLimits.MAX_HEADER_LENGTH
              + " characters, was "
              + Text.quote(name));
    }
    // A character takes at most three bytes.
    if (value.length() > BrokerLimits.MAX_HEADER_LENGTH) {
      int bytes = value.getBytes(StandardCharsets.UTF_8).length;
      if (bytes > BrokerLimits.MAX_HEADER_BYTES) {
        throw new IllegalArgumentException(
            "header "
                + Text.quote(name)
                + " must have at most "
                + BrokerLimits.MAX_HEADER_BYTES
                + " bytes, had "
                + bytes);
      }
    }
  }

  /**
   * This message, if its key and headers may be published. A message that another system
   * {@linkplain #received delivered} may have longer ones. For implementations of {@link
   * MessageBus}.
   *
   * @throws IllegalArgumentException if the key or a header is too long, or there are too many
   */
  public Message requirePublishable() {
    requireKey(key);
    if (!headers.isEmpty()) {
      headers.forEach(Message::requireHeader);
      // A dead letter has a few more than a publisher may give.
      if (headers.size() > 2 * BrokerLimits.MAX_HEADERS) {
        throw new IllegalArgumentException(
            "a message must have at most "
                + BrokerLimits.MAX_HEADERS
                + " headers, had "
                + headers.size());
      }
    }
    return this;
  }

  /** With the sequence by which a repeated message is recognised on a DEDUP topic. */
  public Message withProducer(String producer, long sequence) {
    return new Message(
        key, headers, rawPayload(), BrokerMessageCodec.stamp(producer, sequence), deliverAtMillis);
  }

  Message relabelled(SortedMap<String, String> headers) {
    return new Message(
        key, Collections.unmodifiableSortedMap(headers), rawPayload(), producer, deliverAtMillis);
  }

  /**
   * To be delivered at {@code time} by the wall clock, never earlier: the broker keeps the message
   * until then, even if it is restarted. At once if the time has passed. Subscribers see it as any
   * other message, behind those that are in its partition by then.
   *
   * <p>Before the first such message is published, all members of {@link Broker replicated} topics
   * must run a release that knows this method; later they cannot go back to an older one.
   *
   * <p>Messages for the same millisecond arrive in publishing order. A full partition delays only
   * the messages whose keys belong to it. If the clock is reset, the broker follows within about a
   * second.
   *
   * <p>The retention of the message starts with its delivery. With {@code DROP_OLDEST}, the first
   * messages are dropped if more are due at once than the partition holds. Replicated topics use
   * the median of the members' clocks, and need two clocks if there are several voters.
   *
   * @param time up to the year 9999; rounded up to a millisecond
   */
  public Message withDeliverAt(Instant time) {
    if (time.isAfter(LAST_TIME)) {
      throw new IllegalArgumentException("time must be before the year 10000, was " + time);
    }
    long millis = time.isAfter(Instant.EPOCH) ? time.plusNanos(999_999).toEpochMilli() : 1;
    return new Message(key, headers, rawPayload(), producer, millis);
  }

  /** When it is to be delivered; empty if at once, and after it was delivered. */
  public Optional<Instant> deliverAt() {
    return deliverAtMillis == 0
        ? Optional.empty()
        : Optional.of(Instant.ofEpochMilli(deliverAtMillis));
  }

  Message asStored() {
    return producer == null && deliverAtMillis == 0
        ? this
        : new Message(key, headers, rawPayload(), null);
  }

  /** Key by which messages are kept in order; empty if there is none. */
  public Optional<String> key() {
    return key.isEmpty() ? Optional.empty() : Optional.of(key);
  }

  /** Sorted by name; not modifiable. */
  public SortedMap<String, String> headers() {
    return headers;
  }

  /**
   * The payload, to be read only; not a copy. A delivered payload of 1 KiB or more may be part of
   * an array of up to twice its size, which this message keeps in the heap.
   */
  public ByteBuffer payload() {
    return (shared == null ? ByteBuffer.wrap(payload) : shared.view()).asReadOnlyBuffer();
  }

  /** A copy of the payload. */
  public byte[] bytes() {
    return shared == null ? payload.clone() : shared.copy();
  }

  /**
   * Returns the payload without a copy, for clients that only accept arrays. As with {@link #wrap},
   * the array must not be changed. A large delivered payload is copied at the first call; {@link
   * #payload} never copies.
   */
  public byte[] unwrap() {
    return rawPayload();
  }

  /** The payload as UTF-8 text. */
  public String text() {
    return shared == null ? new String(payload, StandardCharsets.UTF_8) : shared.text();
  }

  Optional<Stamp> producer() {
    return Optional.ofNullable(producer);
  }

  /** Characters of key and headers, and bytes of payload: what counts against limits. */
  public int sizeBytes() {
    return sizeBytes;
  }

  /** The key; empty text if there is none. */
  String rawKey() {
    return key;
  }

  /** The payload itself. */
  byte[] rawPayload() {
    return shared == null ? payload : shared.array();
  }

  private int payloadBytes() {
    return shared == null ? payload.length : shared.length();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Message that
        && key.equals(that.key)
        && headers.equals(that.headers)
        && payload().equals(that.payload())
        && Objects.equals(producer, that.producer)
        && deliverAtMillis == that.deliverAtMillis;
  }

  @Override
  public int hashCode() {
    return Objects.hash(key, headers, Arrays.hashCode(rawPayload()), producer);
  }

  @Override
  public String toString() {
    return "Message[key="
        + Text.quote(key)
        + ", headers="
        + headers.size()
        + ", payload="
        + payloadBytes()
        + " bytes"
        + (producer == null ? "" : ", " + producer)
        + "]";
  }
}
