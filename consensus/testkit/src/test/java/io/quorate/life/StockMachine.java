package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A user's state machine: a map with the commands {@code KEY=VALUE} to put and {@code KEY} to
 * delete.
 */
final class StockMachine implements StateMachine<String, String> {
  private final SortedMap<String, String> items = new TreeMap<>();

  static RaftNode<String, String, StockMachine> open(Cluster cluster, String name) {
    RaftNode<String, String, StockMachine> node =
        cluster.raft().group(name).open(new StockMachine(), Codec.STRING, Codec.STRING);
    cluster.follow(node);
    return node;
  }

  Map<String, String> copy() {
    return new TreeMap<>(items);
  }

  @Override
  public String apply(Applied at, String command) {
    String[] parts = command.split("=", 2);
    return Objects.requireNonNullElse(
        parts.length == 1 ? items.remove(parts[0]) : items.put(parts[0], parts[1]), "");
  }

  @Override
  public Frozen freeze() {
    ByteWriter state = new ByteWriter();
    items.forEach((key, value) -> state.text(key).text(value));
    return out -> out.write(state.toByteArray());
  }

  @Override
  public void restore(InputStream in) throws IOException {
    items.clear();
    for (ByteReader state = new ByteReader(in.readAllBytes()); state.remaining() > 0; ) {
      items.put(state.text(), state.text());
    }
  }
}
