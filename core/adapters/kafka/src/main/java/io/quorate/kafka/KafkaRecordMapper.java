package io.quorate.kafka;

import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.Message;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.header.Header;

/** Converts messages to Kafka's records and back: keys and headers in UTF-8, payloads unchanged. */
final class KafkaRecordMapper {
  /** The prefix of headers that the bus adds, which are hidden from subscribers. */
  private static final String OWN = "quorate-request-";

  /** On a request: identifies the bus that waits for the answer, and the request. */
  static final String ASKER = OWN + "asker";

  static final String ID = OWN + "id";

  private KafkaRecordMapper() {}

  /**
   * Creates the record for {@code message}.
   *
   * @param compacted whether an empty payload deletes the key
   * @param own headers added by the bus
   */
  static ProducerRecord<byte[], byte[]> of(
      String topic, Message message, boolean compacted, Map<String, String> own) {
    byte[] key = message.key().map(KafkaRecordMapper::bytes).orElse(null);
    // The producer copies the payload into its batch.
    byte[] payload = message.unwrap();
    byte[] value = compacted && payload.length == 0 ? null : payload;
    ProducerRecord<byte[], byte[]> record = new ProducerRecord<>(topic, key, value);
    message.headers().forEach((name, text) -> record.headers().add(name, bytes(text)));
    own.forEach((name, text) -> record.headers().add(name, bytes(text)));
    return record;
  }

  /**
   * The dead letter of {@code record}: the same bytes, and the reason in its headers.
   *
   * @param topic the dead-letter topic's name in Kafka
   */
  static ProducerRecord<byte[], byte[]> deadLetter(
      String topic, ConsumerRecord<byte[], byte[]> record, DeadLetterReason why) {
    Map<String, String> reason = why.onto(Message.wrap(new byte[0])).headers();
    ProducerRecord<byte[], byte[]> letter =
        new ProducerRecord<>(topic, record.key(), record.value());
    for (Header header : record.headers()) {
      if (!header.key().startsWith(OWN) && !reason.containsKey(header.key())) {
        letter.headers().add(header);
      }
    }
    reason.forEach((name, text) -> letter.headers().add(name, bytes(text)));
    return letter;
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  /** The key of {@code record}; empty if it has none. */
  static String key(ConsumerRecord<byte[], byte[]> record) {
    return record.key() == null ? "" : new String(record.key(), StandardCharsets.UTF_8);
  }

  /** The value of a header; null if {@code record} does not have it. */
  static String header(ConsumerRecord<byte[], byte[]> record, String name) {
    Header header = record.headers().lastHeader(name);
    return header == null || header.value() == null
        ? null
        : new String(header.value(), StandardCharsets.UTF_8);
  }

  /** Creates the message for a subscriber, without limits for its key and headers. */
  static Message message(ConsumerRecord<byte[], byte[]> record) {
    Map<String, String> headers = new HashMap<>();
    for (Header header : record.headers()) {
      if (!header.key().startsWith(OWN)) {
        headers.put(
            header.key(),
            header.value() == null ? "" : new String(header.value(), StandardCharsets.UTF_8));
      }
    }
    return Message.received(
        key(record), headers, record.value() == null ? new byte[0] : record.value());
  }
}
