package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.calls.Requests;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.quorum.PlacementState;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Gets newer placements from other nodes, so that a thousand nodes need not read the register all
 * the time. Releases up to 8c4e70f lack this service. Owned by the event loop.
 *
 * <pre>
 * 1 byte    version, 1
 * question: the epoch of the asker (varint)
 * answer:   1 if the state of the other node is newer, then the state (block), see {@link
 *           PlacementState}; otherwise 0
 * </pre>
 */
final class PlacementExchange implements Handler, AutoCloseable {
  private static final String SERVICE = "quorum-placement";
  private static final int VERSION = 1;
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(1);

  private final EventLoop loop;
  private final Supplier<PlacementState> state;
  private final Endpoint endpoint;
  private final Requests requests;

  PlacementExchange(
      Environment environment, StoreName name, EventLoop loop, Supplier<PlacementState> state) {
    this.loop = loop;
    this.state = state;
    this.endpoint = name.open(environment.transport(), SERVICE, loop, this);
    this.requests = new Requests(endpoint, environment.clock(), MIN_TIMEOUT);
  }

  @Override
  public void onRequest(Request request) {
    long epoch;
    try {
      ByteReader in = new ByteReader(request.payload());
      in.expectVersion(VERSION, "question for a placement");
      epoch = in.varint();
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    ByteWriter out = new ByteWriter().int8(VERSION);
    boolean isNewer = state.get().epoch() > epoch;
    out.bool(isNewer);
    if (isNewer) {
      out.block(PlacementState.CODEC.encode(state.get()));
    }
    if (out.size() > endpoint.maxPayloadBytes()) {
      request.refuse("the placement has " + out.size() + " bytes, more than a message carries");
    } else {
      request.respond(out.toByteArray());
    }
  }

  /** The state of {@code peer} if it is newer than that of this node; completes on the loop. */
  CompletableFuture<Optional<PlacementState>> ask(NodeId peer) {
    byte[] question = new ByteWriter().int8(VERSION).varint(state.get().epoch()).toByteArray();
    return requests
        .send(peer, question)
        .thenApplyAsync(
            answer -> {
              ByteReader in = new ByteReader(answer);
              in.expectVersion(VERSION, "placement of a peer");
              return in.bool()
                  ? Optional.of(PlacementState.CODEC.decode(in.block()))
                  : Optional.empty();
            },
            loop);
  }

  @Override
  public void close() {
    endpoint.close();
  }
}
