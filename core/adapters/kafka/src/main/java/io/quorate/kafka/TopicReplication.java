package io.quorate.kafka;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntPredicate;
import org.apache.kafka.clients.admin.NewTopic;

/**
 * Chooses the copies of a new topic. Kafka's defaults are one replica, and an acknowledgement from
 * one replica. Higher defaults of the brokers take precedence.
 *
 * @param defaults the settings of one of the {@code brokers}
 */
record TopicReplication(int brokers, Map<String, String> defaults) {
  private static final int REPLICAS = 3;
  private static final String IN_SYNC = "min.insync.replicas";

  /** Counts the {@code running} brokers, and further ones if Kafka accepts that many replicas. */
  static TopicReplication of(int running, Map<String, String> defaults, IntPredicate accepts) {
    int brokers = Math.max(running, REPLICAS);
    while (brokers > running && !accepts.test(brokers)) {
      brokers--;
    }
    return new TopicReplication(brokers, defaults);
  }

  /** With two replicas, a second required copy would stop publishers whenever a broker restarts. */
  NewTopic newTopic(String name, int partitions, Map<String, String> config) {
    int configured = number("default.replication.factor");
    int replicas = configured > 1 ? configured : Math.max(1, Math.min(REPLICAS, brokers));
    Map<String, String> all = new HashMap<>(config);
    if (replicas >= REPLICAS && number(IN_SYNC) == 1) {
      all.put(IN_SYNC, "2");
    }
    Optional<Short> requested = configured > 1 ? Optional.empty() : Optional.of((short) replicas);
    return new NewTopic(name, Optional.of(partitions), requested).configs(all);
  }

  private int number(String setting) {
    return Integer.parseInt(defaults.getOrDefault(setting, "1"));
  }
}
