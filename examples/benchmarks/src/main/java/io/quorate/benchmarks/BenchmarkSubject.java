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
  SINGLE("Raft", "quorate", "jgroups-raft", "sofa-jraft", "bare"),
  RAFT("Raft", "quorate", "jgroups-raft", "sofa-jraft"),
  BIG("Raft", "quorate", "bare-stream"),
  YOUNG("Raft, new processes", "quorate", "jgroups-raft"),
  READS("Raft", "quorate", "microraft-netty", "sofa-jraft"),
  SHARDS("ShardedStore", "sharded", "one-group"),
  LARGE_HEAP("5,000,000 keys in the heap", "5,000,000 keys", "20,000 keys"),
  LARGE_DISK("5,000,000 keys on disk", "5,000,000 keys", "20,000 keys"),
  DISK("10,000,000 keys on disk", "quorate", "rocksdb"),
  YCSB_CONSISTENT("ConsistentStore", "consistent", "etcd"),
  YCSB_QUORUM("QuorumStore", "quorum", "hazelcast"),
  STORE("QuorumStore", "forced", "hazelcast"),
  TOPICS("Topic, defaults", "quorate", "kafka", "hazelcast"),
  TOPICS_TUNED("Topic, tuned", "quorate-tuned", "kafka-tuned", "kafka-tuned-synced"),
  RETENTION("Topic that keeps 256 MiB", "quorate-tuned", "quorate-16-mib"),
  CREDITS("Topic, default credits", "quorate", "quorate-tuned");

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
      case RAFT -> {
        add(rows, SpeedRow.What.PUT, 100, 64, 256, 1024);
        add(rows, SpeedRow.What.PUT, 1024, 64, 1024);
      }
      case BIG -> add(rows, SpeedRow.What.PUT, 100 << 10, 64);
      case LEADER, FOLLOWER -> add(rows, SpeedRow.What.PUT, 100, 64);
      case PROCESSES -> add(rows, SpeedRow.What.PUT, 100, 64, 256);
      case YOUNG, CLUSTER_SHARDS -> add(rows, SpeedRow.What.PUT, 100, 256);
      case READS -> add(rows, SpeedRow.What.READ, 100, 256);
      case SHARDS -> add(rows, SpeedRow.What.PUT, 100, 64, 1024);
      case LARGE_HEAP, LARGE_DISK -> add(rows, SpeedRow.What.PUT, 200, 256);
      case DISK -> add(rows, SpeedRow.What.READ, 100, 256);
      case YCSB_CONSISTENT, YCSB_QUORUM -> {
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
      case TOPICS, TOPICS_TUNED, CREDITS -> {
        for (int bytes : new int[] {100, 1024, 16 << 10}) {
          add(rows, SpeedRow.What.PUBLISH, bytes, 4096);
        }
      }
    }
    return rows;
  }

  /** The flags of a product's JVM: none, unless the table is about the size of the heap. */
  List<String> flags(String product) {
    if (this == LARGE_HEAP && product.equals(products.get(0))) {
      return List.of("-Xmx10g");
    }
    return this == DISK ? List.of("-Xmx512m") : List.of();
  }

  /** The length of the warm-up. More code and more JVMs compile longer. */
  int warmUpSeconds(String product) {
    return switch (this) {
      case YCSB_CONSISTENT, YCSB_QUORUM -> product.equals("etcd") ? 24 : 54;
      case SINGLE -> product.equals("bare") ? 12 : 45;
      case SHARDS, LEADER, FOLLOWER, CLUSTER_SHARDS -> 36;
      case DISK -> 12;
      case PROCESSES -> 54;
      case TOPICS, TOPICS_TUNED -> product.startsWith("kafka") ? 54 : 24;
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
