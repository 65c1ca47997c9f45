package io.quorate.consensus.election;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.replica.OwnMachine;
import io.quorate.consensus.replica.Replica;
import io.quorate.core.codec.ByteReader;
import java.io.InputStream;

/** The state machine of an election's group, which replicates no data. */
final class EmptyMachine implements OwnMachine<byte[], byte[]> {
  private final boolean mayRest;
  private Replica<byte[], byte[]> replica;

  EmptyMachine(boolean mayRest) {
    this.mayRest = mayRest;
  }

  @Override
  public String kind() {
    return "election";
  }

  @Override
  public boolean hasState() {
    return false;
  }

  @Override
  public void checkCommand(ByteReader command) {
    throw command.malformed("an election has no commands");
  }

  @Override
  public void joined(Replica<byte[], byte[]> newReplica) {
    replica = newReplica;
  }

  Replica<byte[], byte[]> replica() {
    return replica;
  }

  @Override
  public boolean mayRest() {
    return mayRest;
  }

  @Override
  public byte[] apply(Applied at, byte[] command) {
    return command;
  }

  @Override
  public Frozen freeze() {
    return out -> {};
  }

  @Override
  public void restore(InputStream in) {}
}
