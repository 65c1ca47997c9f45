package io.quorate.examples.readme.settings;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.core.codec.Codec;
import java.io.IOException;
import java.io.InputStream;

/** A cluster of one node, and a state machine to open on it. */
public abstract class Counters extends OneNodeCluster {
  /** Adds up its commands. */
  public static final class CounterExample implements StateMachine<Long, Long> {
    private long value;

    @Override
    public Long apply(Applied at, Long amount) {
      return value += amount;
    }

    @Override
    public Frozen freeze() {
      byte[] state = Codec.LONG.encode(value);
      return out -> out.write(state);
    }

    @Override
    public void restore(InputStream in) throws IOException {
      value = Codec.LONG.decode(in.readAllBytes());
    }
  }
}
