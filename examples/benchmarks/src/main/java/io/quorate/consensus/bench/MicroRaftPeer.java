package io.quorate.consensus.bench;

import io.microraft.QueryPolicy;
import io.microraft.RaftConfig;
import io.microraft.RaftEndpoint;
import io.microraft.RaftNode;
import io.microraft.statemachine.StateMachine;
import io.microraft.transport.Transport;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * MicroRaft, whose users write the way between the members and the store. Nothing is stored here:
 * an upper bound of what it could do.
 */
final class MicroRaftPeer implements Peer {
  /** The way between the members. */
  interface Wire extends AutoCloseable {
    /** The transport through which {@code self} sends; used once all members have joined. */
    Transport from(RaftEndpoint self);

    /** Messages to {@code self} go to {@code node} from now on. */
    void join(RaftEndpoint self, RaftNode node) throws Exception;
  }

  record Id(Object getId) implements RaftEndpoint {}

  record Put(byte[] key, byte[] value) {}

  private record Get(byte[] key) {}

  private final Map<RaftEndpoint, RaftNode> nodes = new ConcurrentHashMap<>();
  private final Wire wire;
  private final RaftNode leader;

  MicroRaftPeer(Wire wire) throws Exception {
    this.wire = wire;
    List<RaftEndpoint> ids = List.of(new Id("a"), new Id("b"), new Id("c"));
    RaftConfig config =
        RaftConfig.newBuilder()
            .setLeaderHeartbeatPeriodSecs(1)
            .setLeaderHeartbeatTimeoutSecs(5)
            .build();
    for (RaftEndpoint id : ids) {
      RaftNode node =
          RaftNode.newBuilder()
              .setGroupId("bench")
              .setLocalEndpoint(id)
              .setInitialGroupMembers(ids)
              .setConfig(config)
              .setTransport(wire.from(id))
              .setStateMachine(new Puts())
              .build();
      nodes.put(id, node);
      wire.join(id, node);
    }
    List<CompletableFuture<?>> starts = new ArrayList<>();
    nodes.values().forEach(node -> starts.add(node.start()));
    for (CompletableFuture<?> start : starts) {
      start.get();
    }
    RaftEndpoint found = null;
    while (found == null) {
      Thread.sleep(20);
      found = nodes.get(ids.get(0)).getTerm().getLeaderEndpoint();
    }
    leader = nodes.get(found);
  }

  @Override
  public CompletableFuture<?> put(byte[] key, byte[] value) {
    return leader.replicate(new Put(key, value));
  }

  @Override
  public CompletableFuture<?> read(byte[] key) {
    return leader.query(new Get(key), QueryPolicy.LINEARIZABLE, Optional.empty(), Optional.empty());
  }

  @Override
  public void close() throws Exception {
    nodes.values().forEach(node -> node.terminate().join());
    wire.close();
  }

  private static final class Puts implements StateMachine {
    private final Map<ByteBuffer, byte[]> values = new HashMap<>();

    @Override
    public Object runOperation(long index, Object operation) {
      if (operation instanceof Put put) {
        // As if it had come from the network, so that nothing is shared between the members.
        values.put(ByteBuffer.wrap(put.key.clone()), Arrays.copyOf(put.value, put.value.length));
        return null;
      }
      return operation instanceof Get get ? values.get(ByteBuffer.wrap(get.key)) : null;
    }

    @Override
    public void takeSnapshot(long index, Consumer<Object> chunks) {
      chunks.accept(new HashMap<>(values));
    }

    @Override
    @SuppressWarnings("unchecked")
    public void installSnapshot(long index, List<Object> chunks) {
      values.clear();
      chunks.forEach(chunk -> values.putAll((Map<ByteBuffer, byte[]>) chunk));
    }

    @Override
    public Object getNewTermOperation() {
      return null;
    }
  }
}
