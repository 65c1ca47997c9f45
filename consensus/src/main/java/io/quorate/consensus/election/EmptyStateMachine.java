package io.quorate.consensus.election;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.replica.InternalReplica;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.codec.ByteReader;
import java.io.InputStream;

/** The state machine of an election's group, which replicates no data. */
final class EmptyStateMachine implements InternalStateMachine<byte[], byte[]> {
  private final boolean mayRest;
  private InternalReplica<byte[], byte[]> replica;

  EmptyStateMachine(boolean mayRest) {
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
  public void joined(InternalReplica<byte[], byte[]> newReplica) {
    replica = newReplica;
  }

  InternalReplica<byte[], byte[]> replica() {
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
