package io.quorate.benchmarks;

import java.util.ArrayList;
import java.util.List;

/** A part of the library that {@link SpeedTable} compares, with its peers and rows. */
enum Subject {
  RAFT("quorate", "jgroups-raft", "sofa-jraft", "microraft-netty"),
  STORE("forced", "hazelcast"),
  TOPICS("quorate", "kafka", "hazelcast");

  /** The name under which this library is started. */
  final String ours;

  final List<String> peers;

  Subject(String ours, String... peers) {
    this.ours = ours;
    this.peers = List.of(peers);
  }

  List<SpeedRow> rows() {
    List<SpeedRow> rows = new ArrayList<>();
    switch (this) {
      case RAFT -> {
        add(rows, SpeedRow.What.PUT, 100, 1, 64, 256, 1024);
        add(rows, SpeedRow.What.PUT, 1024, 1, 64, 256, 1024);
        add(rows, SpeedRow.What.READ, 100, 1, 64, 256);
        add(rows, SpeedRow.What.LEASE_READ, 100, 64);
      }
      case STORE -> {
        add(rows, SpeedRow.What.WRITE, 100, 64, 256);
        add(rows, SpeedRow.What.MIXED, 100, 64, 256);
      }
      case TOPICS -> {
        for (int bytes : new int[] {100, 1024, 16 << 10}) {
          add(rows, SpeedRow.What.PUBLISH, bytes, 64, 4096);
          add(rows, SpeedRow.What.DELIVER, bytes, 64, 4096);
        }
      }
    }
    return rows;
  }

  private static void add(List<SpeedRow> rows, SpeedRow.What what, int bytes, int... depths) {
    for (int depth : depths) {
      rows.add(new SpeedRow(what, bytes, depth));
    }
  }
}
