package io.quorate.benchmarks;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** A table of {@link SpeedTable}. The first product is compared with each of the others. */
enum BenchmarkSubject {
  PROCESSES("Cluster with TLS, three processes", "cluster", "jgroups-raft", "sofa-jraft"),
  LEADER("Cluster with TLS, leader", "cluster-leader", "one-group"),
  FOLLOWER("Cluster with TLS, follower", "cluster-follower", "one-group"),
  CLUSTER_SHARDS("Cluster with TLS, shards", "cluster-sharded", "cluster-store"),
  CLUSTER_ROUTED("Routed shards with TLS", "cluster-routed", "cluster-store"),
  SINGLE("Raft", "quorate", "jgroups-raft", "sofa-jraft", "bare"),
  RAFT("Raft", "quorate", "jgroups-raft", "sofa-jraft"),
  LIMIT("Raft", "quorate", "jgroups-raft", "sofa-jraft"),
  YOUNG("Raft, new processes", "quorate", "jgroups-raft"),
  READS("Raft", "quorate", "microraft-netty", "sofa-jraft"),
  YCSB_QUORUM("QuorumStore", "quorum", "hazelcast"),
  STORE("QuorumStore", "forced", "hazelcast"),
  TOPICS_TUNED("Topic, tuned", "quorate-tuned", "kafka-tuned", "kafka-tuned-synced"),
  RETENTION("Topic that keeps 256 MiB", "quorate-tuned", "quorate-16-mib");

  final String title;
  final List<String> products;

  BenchmarkSubject(String title, String... products) {
    this.title = title;
    this.products = List.of(products);
  }

  static BenchmarkSubject named(String word) {
    return valueOf(word.toUpperCase(Locale.ROOT).replace('-', '_'));
  }

  String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  List<SpeedRow> rows() {
    List<SpeedRow> rows = new ArrayList<>();
    switch (this) {
      case SINGLE -> add(rows, SpeedRow.What.PUT, 100, 1);
      case LIMIT -> add(rows, SpeedRow.What.PUT, 100, 1, 64, 256);
      case RAFT -> {
        add(rows, SpeedRow.What.PUT, 100, 64, 256, 1024);
        add(rows, SpeedRow.What.PUT, 1024, 64, 1024);
      }
      case LEADER, FOLLOWER -> add(rows, SpeedRow.What.PUT, 100, 64);
      case PROCESSES -> add(rows, SpeedRow.What.PUT, 100, 64, 256);
      case YOUNG, CLUSTER_SHARDS -> add(rows, SpeedRow.What.PUT, 100, 256);
      case CLUSTER_ROUTED -> {
        add(rows, SpeedRow.What.PUT, 100, 256);
        add(rows, SpeedRow.What.READ, 100, 256);
      }
      case READS -> add(rows, SpeedRow.What.READ, 100, 256);
      case YCSB_QUORUM -> {
        add(rows, SpeedRow.What.YCSB_A, 1000, 64);
        add(rows, SpeedRow.What.YCSB_B, 1000, 64);
        add(rows, SpeedRow.What.YCSB_C, 1000, 64);
        add(rows, SpeedRow.What.YCSB_F, 1000, 64);
      }
      case STORE -> {
        add(rows, SpeedRow.What.WRITE, 100, 256);
        add(rows, SpeedRow.What.MIXED, 100, 256);
      }
      case RETENTION -> {
        add(rows, SpeedRow.What.PUBLISH, 1024, 4096);
        add(rows, SpeedRow.What.PUBLISH, 16 << 10, 4096);
      }
      case TOPICS_TUNED -> {
        for (int bytes : new int[] {100, 1024, 16 << 10}) {
          add(rows, SpeedRow.What.PUBLISH, bytes, 4096);
        }
      }
    }
    return rows;
  }

  /** The length of the warm-up. More code and more JVMs compile longer. */
  int warmUpSeconds(String product) {
    return switch (this) {
      case SINGLE -> product.equals("bare") ? 12 : 45;
      case LEADER, FOLLOWER, CLUSTER_SHARDS -> 36;
      case PROCESSES, YCSB_QUORUM, CLUSTER_ROUTED -> 54;
      case TOPICS_TUNED -> product.startsWith("kafka") ? 54 : 24;
      case YOUNG -> 0;
      default -> 24;
    };
  }

  private static void add(List<SpeedRow> rows, SpeedRow.What what, int bytes, int... depths) {
    for (int depth : depths) {
      rows.add(new SpeedRow(what, bytes, depth));
    }
  }
}
