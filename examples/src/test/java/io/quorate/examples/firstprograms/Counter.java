package io.quorate.examples.firstprograms;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.*;
import io.quorate.core.codec.Codec;
import java.io.*;
import java.nio.file.*;
import java.util.*;

/** A user-defined counter, on which three nodes agree. */
final class Counter implements StateMachine<Long, Long> {
  private long value;

  public Long apply(Applied at, Long amount) {
    return value += amount;
  }

  public Frozen freeze() {
    byte[] state = Codec.LONG.encode(value);
    return out -> out.write(state);
  }

  public void restore(InputStream in) throws IOException {
    value = Codec.LONG.decode(in.readAllBytes());
  }

  public static void main(String... args) throws Exception {
    var nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    var counters =
        nodes.stream()
            .map(node -> node.group("counter", new Counter(), Codec.LONG, Codec.LONG))
            .toList();
    nodes.forEach(node -> node.ready().join());
    System.out.println(counters.get(0).submit(40L).get());
    System.out.println(counters.get(1).submit(2L).get());
    System.out.println(counters.get(2).read(counter -> counter.value, Read.LINEARIZABLE).get());
    nodes.forEach(Cluster::close);
  }
}
