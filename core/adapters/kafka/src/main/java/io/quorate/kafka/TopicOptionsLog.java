package io.quorate.kafka;

import io.quorate.core.codec.MalformedException;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.AuthorizationException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The options with which topics were created. Kafka has no settings for redelivery, so all options
 * are stored in a compacted topic of the bus, by the name of their topic. Not thread-safe; its
 * methods wait for Kafka.
 */
final class TopicOptionsLog {
  private static final Logger log = LoggerFactory.getLogger(TopicOptionsLog.class);
  private static final Duration POLL = Duration.ofMillis(50);

  private final KafkaClients clients;
  private final Duration timeout;
  private final TopicPartition where;
  private final Map<String, TopicOptions> written = new HashMap<>();

  /** Null before the first read, and after a failed one. */
  private Consumer<byte[], byte[]> reader;

  private boolean deniedBefore;

  /**
   * @param name of the topic in Kafka
   */
  TopicOptionsLog(KafkaClients clients, Duration timeout, String name) {
    this.clients = clients;
    this.timeout = timeout;
    this.where = new TopicPartition(name, 0);
  }

  /** The options with which {@code topic} was created; empty if no bus has created it. */
  Optional<TopicOptions> find(String topic) {
    return Optional.ofNullable(written.get(topic));
  }

  /** Reads new options. Without the right to read, topics have the options that Kafka knows. */
  void read() {
    try {
      readAll();
      deniedBefore = false;
    } catch (AuthorizationException e) {
      close();
      if (!deniedBefore) {
        log.warn(
            "no right READ on topic {}: topics have default options for redelivery",
            where.topic(),
            e);
      }
      deniedBefore = true;
    } catch (KafkaException e) {
      close();
      throw KafkaExceptionMapper.of("cannot read topic " + where.topic(), e);
    }
  }

  private void readAll() {
    if (reader == null) {
      Map<String, Object> settings = new HashMap<>();
      settings.put("auto.offset.reset", "earliest");
      settings.put("enable.auto.commit", "false");
      settings.put("allow.auto.create.topics", "false");
      // A fetch that waits for more records delays this read, and the next one.
      settings.put("fetch.max.wait.ms", "20");
      reader = clients.consumers().open(settings);
      reader.assign(List.of(where));
      reader.seekToBeginning(List.of(where));
    }
    long end = reader.endOffsets(List.of(where), timeout).get(where);
    while (reader.position(where, timeout) < end) {
      for (ConsumerRecord<byte[], byte[]> record : reader.poll(POLL)) {
        apply(record);
      }
    }
  }

  private void apply(ConsumerRecord<byte[], byte[]> record) {
    String topic = KafkaRecordMapper.key(record);
    try {
      if (record.value() == null) {
        written.remove(topic);
      } else if (BrokerCommand.CODEC.decode(record.value())
          instanceof BrokerCommand.Create create) {
        written.put(topic, create.options());
      }
    } catch (MalformedException e) {
      log.warn(
          "record holds no options and is skipped topic={} offset={} reason={}",
          where.topic(),
          record.offset(),
          e.getMessage());
    }
  }

  void write(String topic, TopicOptions options) {
    byte[] value = BrokerCommand.CODEC.encode(new BrokerCommand.Create(topic, options));
    byte[] key = topic.getBytes(StandardCharsets.UTF_8);
    try {
      clients
          .producer()
          .send(new ProducerRecord<>(where.topic(), key, value))
          .get(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException | TimeoutException e) {
      throw KafkaExceptionMapper.ofSending(e);
    } catch (InterruptedException e) {
      throw KafkaExceptionMapper.interrupted(e);
    }
  }

  void close() {
    if (reader != null) {
      KafkaClients.close(reader, POLL);
      reader = null;
    }
  }
}
