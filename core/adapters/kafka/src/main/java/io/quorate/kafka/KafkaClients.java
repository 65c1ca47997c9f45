package io.quorate.kafka;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.config.ConfigException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The clients of a {@link KafkaBus}. The application builds these, with its addresses, encryption
 * and logins.
 *
 * <p>The consumers that read the options topic and find start positions have {@code
 * auto.offset.reset=earliest}, and {@code fetch.max.wait.ms=20} so that they do not wait for {@code
 * fetch.min.bytes}.
 *
 * <p>The bus overrides these settings of its consumers, and leaves all others to the application.
 * {@code group.id} is {@code PREFIX.GROUP}. {@code enable.auto.commit=false} lets it commit only
 * acknowledged messages, {@code auto.offset.reset=none} reports deleted messages as a gap, and
 * {@code isolation.level=read_committed} skips aborted transactions. {@code
 * allow.auto.create.topics=false} keeps a deleted topic deleted, and {@code
 * metadata.max.age.ms=5000} finds new topics and partitions within seconds.
 *
 * <p>Unless {@code group.protocol} is {@code consumer}, the bus also sets {@code
 * heartbeat.interval.ms=500}, so that rebalances end sooner, and the {@code
 * CooperativeStickyAssignor}, so that members keep their partitions. Consumers that do not allow
 * this assignor cannot join the group. The adapter is tested with both protocols. Publishing,
 * subscribing, {@code topics} and {@code close} were also tried with {@code kafka-clients} 3.9.1.
 *
 * @param admin closed by the application, after the bus
 * @param producer closed by the application, after the bus. With {@code acks=all}, Kafka's default,
 *     acknowledged messages survive the loss of a broker
 * @param consumers creates one for each subscription, two for the bus itself, and one for a moment
 *     to find some start positions
 */
public record KafkaClients(Admin admin, Producer<byte[], byte[]> producer, Consumers consumers) {
  private static final Logger log = LoggerFactory.getLogger(KafkaClients.class);

  /**
   * Members learn of a rebalance from their next heartbeat, and a member that closes meanwhile has
   * to wait for them. Kafka's default is 3 s.
   */
  private static final String HEARTBEAT_MILLIS = "500";

  public KafkaClients {
    Objects.requireNonNull(admin, "admin");
    Objects.requireNonNull(producer, "producer");
    Objects.requireNonNull(consumers, "consumers");
  }

  /** Members keep their partitions while others join, and so the jobs in progress. */
  Consumer<byte[], byte[]> openMember(Map<String, Object> settings) {
    Map<String, Object> cooperative = new HashMap<>(settings);
    cooperative.put(
        "partition.assignment.strategy",
        "org.apache.kafka.clients.consumer.CooperativeStickyAssignor");
    cooperative.put("heartbeat.interval.ms", HEARTBEAT_MILLIS);
    try {
      return consumers.open(cooperative);
    } catch (ConfigException e) {
      // With group.protocol=consumer the broker assigns partitions and sets the heartbeat.
      log.debug("consumer does not take an assignor", e);
      return consumers.open(settings);
    }
  }

  /** Closes {@code consumer} without an exception: its group notices the end by itself. */
  @SuppressWarnings("deprecation") // Clients before 4.1 have no CloseOptions.
  static void close(Consumer<?, ?> consumer, Duration timeout) {
    try {
      consumer.close(timeout);
    } catch (RuntimeException | LinkageError e) {
      log.debug("consumer did not close cleanly", e);
    }
  }

  /** Builds consumers. */
  @FunctionalInterface
  public interface Consumers {
    /**
     * Opens a new consumer of bytes, which the bus closes.
     *
     * @param settings settings that the bus requires; they override the application's
     */
    Consumer<byte[], byte[]> open(Map<String, Object> settings);
  }
}
