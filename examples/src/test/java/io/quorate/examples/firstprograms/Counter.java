package io.quorate.examples.firstprograms;

import io.quorate.consensus.raft.*;
import io.quorate.core.Environment;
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
    List<Environment> nodes = Environment.local(Files.createTempDirectory("nodes"), "a", "b", "c");
    var ids = nodes.stream().map(Environment::self).toList();
    var groups = nodes.stream().map(node -> Raft.open(node).group("counter").members(ids));
    var counters = groups.map(its -> its.open(new Counter(), Codec.LONG, Codec.LONG)).toList();
    System.out.println(counters.get(0).submit(40L).get());
    System.out.println(counters.get(1).submit(2L).get());
    System.out.println(counters.get(2).read(counter -> counter.value, Read.LINEARIZABLE).get());
    nodes.forEach(Environment::close);
  }
}
