package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.NoServiceException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.calls.Requests;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Exchanges {@link Generations} with each peer once after a start. If a peer knows a higher
 * generation of this node, the node has run with another directory since it last used this one.
 * Owned by the event loop.
 *
 * <pre>
 * 1 byte    version, 1
 * 8 bytes   generation of the sender
 * 8 bytes   only in the answer: the highest known generation of the node that asked
 * </pre>
 */
final class GenerationExchange implements Handler, AutoCloseable {
  private static final int VERSION = 1;
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(2);

  private final Generations generations;
  private final boolean hadData;
  private final Function<NodeId, CompletableFuture<?>> probe;
  private final EventLoop loop;
  private final Endpoint endpoint;
  private final Requests requests;

  /** Peers that know this directory as the latest, or that run release e35e56a9 or earlier. */
  private final Set<NodeId> settled = new TreeSet<>();

  /** The highest generation of this node that a peer has reported. */
  private long highest;

  /**
   * Opens the service.
   *
   * @param repairService the name of the replica's repair service
   * @param hadData whether the directory held data at the start
   * @param probe succeeds, on the loop, if a peer has opened the store
   */
  GenerationExchange(
      Environment environment,
      String repairService,
      EventLoop loop,
      Generations generations,
      boolean hadData,
      Function<NodeId, CompletableFuture<?>> probe) {
    this.generations = generations;
    this.hadData = hadData;
    this.probe = probe;
    this.loop = loop;
    this.endpoint = environment.transport().open("dir-" + repairService, loop, this);
    this.requests = new Requests(endpoint, environment.clock(), MIN_TIMEOUT);
  }

  /**
   * Returns whether {@code peer} knows a later directory of this node; call {@link #renew} then.
   * Completes on the loop, and fails if the peer does not answer.
   */
  CompletableFuture<Boolean> knowsLaterDirectory(NodeId peer) {
    if (settled.contains(peer)) {
      return CompletableFuture.completedFuture(false);
    }
    // A peer also lacks the service before it has opened the store.
    return ask(peer)
        .exceptionallyCompose(
            failure ->
                lacksService(failure)
                    ? probe.apply(peer).thenCompose(open -> askOpenStore(peer))
                    : CompletableFuture.<Boolean>failedFuture(failure));
  }

  private CompletableFuture<Boolean> askOpenStore(NodeId peer) {
    return ask(peer)
        .exceptionallyCompose(
            failure -> {
              if (!lacksService(failure)) {
                return CompletableFuture.<Boolean>failedFuture(failure);
              }
              settled.add(peer);
              return CompletableFuture.completedFuture(false);
            });
  }

  /** Releases up to e35e56a9 have no generations. */
  private static boolean lacksService(Throwable failure) {
    return Failures.cause(failure) instanceof NoServiceException;
  }

  private CompletableFuture<Boolean> ask(NodeId peer) {
    long stated = generations.own();
    byte[] question = new ByteWriter().int8(VERSION).int64(stated).toByteArray();
    return requests
        .send(peer, question)
        .whenCompleteAsync((answer, failure) -> {}, loop)
        .thenCompose(answer -> answered(peer, stated, new ByteReader(answer)));
  }

  private CompletableFuture<Boolean> answered(NodeId peer, long stated, ByteReader answer) {
    answer.expectVersion(VERSION, "generations of a peer");
    long its = answer.int64();
    long known = answer.int64();
    highest = Math.max(highest, known);
    if (known > generations.own()) {
      return hadData && !generations.isRenewed()
          ? CompletableFuture.completedFuture(true)
          : renew().thenCompose(renewed -> ask(peer));
    }
    return generations
        .record(peer, its)
        .thenCompose(
            recorded -> {
              if (stated != generations.own()) {
                return ask(peer);
              }
              settled.add(peer);
              return CompletableFuture.completedFuture(false);
            });
  }

  /** Makes this directory the latest one of the node. Completes on the loop, and never fails. */
  CompletableFuture<Void> renew() {
    settled.clear();
    return generations.renewAbove(Math.max(highest, generations.own()));
  }

  @Override
  public void onRequest(Request request) {
    long its;
    try {
      ByteReader in = new ByteReader(request.payload());
      in.expectVersion(VERSION, "generation of a peer");
      its = in.int64();
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    generations
        .record(request.from(), its)
        .whenComplete(
            (recorded, failure) -> {
              ByteWriter out = new ByteWriter().int8(VERSION).int64(generations.own());
              request.respond(out.int64(generations.of(request.from())).toByteArray());
            });
  }

  @Override
  public void close() {
    endpoint.close();
  }
}
