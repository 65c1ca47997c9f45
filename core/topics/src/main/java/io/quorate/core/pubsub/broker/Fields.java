package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.protocol.ProducerSequence;
import java.time.Duration;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * The values that commands, effects and snapshots are made of.
 *
 * <pre>
 * Message    as {@link BrokerMessageAccess} draws it
 * Options    int8 kind | varint partitions | varint maxMessages | varint maxBytes
 *            | varint maxAgeMillis | bool compacted | int8 overflow | varint maxDeliveries
 *            | varint ackTimeoutMillis | varint maxUnsettled | text deadLetterTopic
 *            | varint maxMessageBytes | varint dedupWindow | varint maxProducers
 * Start      int8 0 latest, 1 earliest, 2 retained, 3 sequence, 4 since, 5 resume
 *            | [varint sequence or ageMillis] | [varint topics | (text topic | varint epoch
 *            | varint places | (varint partition | varint floor | varint next)*)*]
 * ReplyTo    text session | varint correlation
 * </pre>
 *
 * Texts and blocks are a varint length and bytes; an absent text is empty.
 */
public final class Fields {
  /** UTF-8 takes at most three bytes for each character of a string. */
  private static final int MAX_NAME_BYTES = 3 * 200;

  /** More than a message may have when it is published, since a dead letter adds its reason. */
  private static final int MAX_STORED_HEADERS = 3 * BrokerLimits.MAX_HEADERS;

  private Fields() {}

  /** Calls {@code make} on bytes from outside; reports values that it refuses as malformed. */
  public static <T> T checked(ByteReader in, Supplier<T> make) {
    try {
      return make.get();
    } catch (IllegalArgumentException | ArithmeticException e) {
      throw in.malformed(e.getMessage());
    }
  }

  public static <E extends Enum<E>> E constant(ByteReader in, E[] values) {
    int ordinal = in.uint8();
    if (ordinal >= values.length) {
      throw in.malformed("no constant " + ordinal + " of " + values[0].getClass().getSimpleName());
    }
    return values[ordinal];
  }

  public static String name(ByteReader in) {
    return in.text(MAX_NAME_BYTES, "name");
  }

  /** The key of a message; empty if it has none. */
  public static String key(ByteReader in) {
    if (in.remaining() > 0 && in.array()[in.position()] == 0) {
      in.skip(1);
      return "";
    }
    return in.text(3 * BrokerLimits.MAX_KEY_LENGTH, "key");
  }

  public static int headerCount(ByteReader in) {
    int count = in.count(2, "headers");
    if (count > MAX_STORED_HEADERS) {
      throw in.malformed(count + " headers");
    }
    return count;
  }

  public static String headerName(ByteReader in) {
    return in.text(3 * BrokerLimits.MAX_HEADER_LENGTH, "header name");
  }

  public static String headerValue(ByteReader in) {
    return in.text(BrokerLimits.MAX_HEADER_BYTES, "header");
  }

  public static void write(ByteWriter out, Optional<ProducerSequence> producer) {
    out.bool(producer.isPresent());
    producer.ifPresent(id -> out.text(id.producer()).varint(id.sequence()));
  }

  public static Optional<ProducerSequence> producer(ByteReader in) {
    return in.bool()
        ? Optional.of(checked(in, () -> new ProducerSequence(name(in), in.varint())))
        : Optional.empty();
  }

  static void write(ByteWriter out, TopicOptions options) {
    Retention retention = options.retention();
    Redelivery redelivery = options.redelivery();
    out.int8(options.kind().ordinal())
        .varint(options.partitions())
        .varint(retention.maxMessages())
        .varint(retention.maxBytes())
        .varint(retention.maxAge().toMillis())
        .bool(retention.compacted())
        .int8(options.overflow().ordinal())
        .varint(redelivery.maxDeliveries())
        .varint(redelivery.ackTimeout().toMillis())
        .varint(redelivery.maxUnsettled())
        .text(redelivery.deadLetterTopic().orElse(""))
        .varint(options.maxMessageBytes())
        .varint(options.dedupWindow())
        .varint(options.maxProducers());
  }

  static TopicOptions options(ByteReader in) {
    return checked(
        in,
        () -> {
          TopicKind kind = constant(in, TopicKind.values());
          int partitions = number(in);
          Retention retention =
              new Retention(number(in), in.varint(), Duration.ofMillis(in.varint()), in.bool());
          Overflow overflow = constant(in, Overflow.values());
          Redelivery redelivery =
              new Redelivery(
                  number(in), Duration.ofMillis(in.varint()), number(in), optionalName(in));
          return new TopicOptions(
              kind,
              partitions,
              retention,
              overflow,
              redelivery,
              number(in),
              number(in),
              number(in));
        });
  }

  static int number(ByteReader in) {
    return in.varint(Integer.MAX_VALUE, "number");
  }

  static Optional<String> optionalName(ByteReader in) {
    String name = name(in);
    return name.isEmpty() ? Optional.empty() : Optional.of(name);
  }

  static void write(ByteWriter out, StartPosition start) {
    switch (start) {
      case StartPosition.Latest() -> out.int8(0);
      case StartPosition.Earliest() -> out.int8(1);
      case StartPosition.Retained() -> out.int8(2);
      case StartPosition.FromSequence(long sequence) -> out.int8(3).varint(sequence);
      case StartPosition.Since(var age) -> out.int8(4).varint(age.toMillis());
      case StartPosition.Resume(var places) -> {
        out.int8(5).varint(places.size());
        places.forEach((topic, place) -> write(out.text(topic), place));
      }
    }
  }

  private static void write(ByteWriter out, StartPosition.Place place) {
    out.varint(place.epoch()).varint(place.partitions().size());
    place
        .partitions()
        .forEach(
            (partition, spot) -> out.varint(partition).varint(spot.floor()).varint(spot.next()));
  }

  private static StartPosition resume(ByteReader in) {
    SortedMap<String, StartPosition.Place> topics = new TreeMap<>();
    for (int i = in.count(3, "topics"); i > 0; i--) {
      String topic = name(in);
      long epoch = in.varint();
      SortedMap<Integer, StartPosition.Spot> spots = new TreeMap<>();
      for (int j = in.count(3, "places"); j > 0; j--) {
        spots.put(number(in), new StartPosition.Spot(in.varint(), in.varint()));
      }
      topics.put(topic, new StartPosition.Place(epoch, spots));
    }
    return new StartPosition.Resume(topics);
  }

  static StartPosition start(ByteReader in) {
    int kind = in.uint8();
    return switch (kind) {
      case 0 -> StartPosition.LATEST;
      case 1 -> StartPosition.EARLIEST;
      case 2 -> StartPosition.RETAINED;
      case 3 -> new StartPosition.FromSequence(in.varint());
      case 4 -> new StartPosition.Since(Duration.ofMillis(in.varint()));
      case 5 -> resume(in);
      default -> throw in.malformed("no start position " + kind);
    };
  }

  static void write(ByteWriter out, ReplyTo replyTo) {
    out.text(replyTo.session()).varint(replyTo.correlation());
  }

  static ReplyTo replyTo(ByteReader in) {
    return new ReplyTo(name(in), in.varint());
  }
}
