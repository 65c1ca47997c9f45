package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.quorum.PlacementState;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Gets newer placements from other nodes, so that a thousand nodes need not read the register all
 * the time. Owned by the event loop.
 *
 * <pre>
 * 1 byte    version, 1
 * question: the epoch of the asker (varint)
 * answer:   1 if the state of the other node is newer, then the state (block), see {@link
 *           PlacementState}; otherwise 0
 * </pre>
 */
final class PlacementExchange implements AutoCloseable {
  private static final String SERVICE = "quorum-placement";
  private static final int VERSION = 1;
  private static final Protocol<Long, Optional<PlacementState>> PROTOCOL =
      Protocol.control(
          WireFormat.<Long>versioned(
              VERSION, "question for a placement", ByteWriter::varint, ByteReader::varint),
          WireFormat.versioned(
              VERSION, "placement of a peer", PlacementExchange::write, PlacementExchange::read),
          Duration.ofSeconds(1));

  private final Supplier<PlacementState> state;
  private final PeerService<Long, Optional<PlacementState>> peers;

  PlacementExchange(
      Environment environment, StoreName name, EventLoop loop, Supplier<PlacementState> state) {
    this.state = state;
    this.peers = name.open(environment, SERVICE, loop, PROTOCOL, Responder.immediate(this::newer));
  }

  private Optional<PlacementState> newer(NodeId from, long epoch) {
    return Optional.of(state.get()).filter(own -> own.epoch() > epoch);
  }

  private static void write(ByteWriter out, Optional<PlacementState> newer) {
    out.bool(newer.isPresent());
    newer.ifPresent(state -> out.block(PlacementState.CODEC.encode(state)));
  }

  private static Optional<PlacementState> read(ByteReader in) {
    return in.bool() ? Optional.of(PlacementState.CODEC.decode(in.block())) : Optional.empty();
  }

  /** The state of {@code peer} if it is newer than that of this node; completes on the loop. */
  CompletableFuture<Optional<PlacementState>> ask(NodeId peer) {
    return peers.ask(peer, state.get().epoch()).thenApply(Result::orThrow);
  }

  @Override
  public void close() {
    peers.close();
  }
}
