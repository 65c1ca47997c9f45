package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;
import static io.quorate.core.codec.Codec.LONG;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.*;
import java.io.*;
import java.nio.file.Files;

/** A user-defined counter, on which three nodes agree. */
final class Counter implements StateMachine<Long, Long> {
  private long value;

  public Long apply(Applied at, Long amount) {
    return value += amount;
  }

  public Frozen freeze() {
    byte[] state = LONG.encode(value);
    return out -> out.write(state);
  }

  public void restore(InputStream in) throws IOException {
    value = LONG.decode(in.readAllBytes());
  }

  public static void main(String... args) throws Exception {
    var nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    var counters = nodes.stream().map(n -> n.group("sum", new Counter(), LONG, LONG)).toList();
    nodes.forEach(node -> await(node.ready()));
    System.out.println(await(counters.get(0).submit(40L)));
    System.out.println(await(counters.get(1).submit(2L)));
    long sum = await(counters.get(2).read(counter -> counter.value, Read.LINEARIZABLE));
    System.out.println(sum);
    nodes.forEach(Cluster::close);
  }
}
