package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Exchanges {@link DirectoryGenerationFile} with each peer once after a start. If a peer knows a
 * higher generation of this node, the node has run with another directory since it last used this
 * one. Owned by the event loop.
 *
 * <pre>
 * 1 byte    version, 1
 * 8 bytes   generation of the sender
 * 8 bytes   only in the answer: the highest known generation of the node that asked
 * </pre>
 */
final class GenerationExchange implements AutoCloseable {
  private static final int VERSION = 1;
  private static final Protocol<Long, Answer> PROTOCOL =
      Protocol.control(
          WireFormat.versioned(
              VERSION, "generation of a peer", ByteWriter::int64, ByteReader::int64),
          WireFormat.versioned(
              VERSION,
              "generations of a peer",
              (out, answer) -> out.int64(answer.own()).int64(answer.ofAsker()),
              in -> new Answer(in.int64(), in.int64())),
          Duration.ofSeconds(2));

  private record Answer(long own, long ofAsker) {}

  private final DirectoryGenerationFile generations;
  private final boolean hadData;
  private final Function<NodeId, CompletableFuture<?>> probe;
  private final PeerService<Long, Answer> peers;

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
      DirectoryGenerationFile generations,
      boolean hadData,
      Function<NodeId, CompletableFuture<?>> probe) {
    this.generations = generations;
    this.hadData = hadData;
    this.probe = probe;
    this.peers =
        PeerService.open(environment, "dir-" + repairService, loop, PROTOCOL, this::answer);
  }

  /**
   * Returns whether {@code peer} knows a later directory of this node; call {@link #renew} then.
   * Completes on the loop, and fails if the peer does not answer.
   */
  CompletableFuture<Boolean> knowsLaterDirectory(NodeId peer) {
    if (settled.contains(peer)) {
      return CompletableFuture.completedFuture(false);
    }
    return ask(peer, false);
  }

  /** A peer lacks the service before it has opened the store, and in releases up to e35e56a9. */
  private CompletableFuture<Boolean> ask(NodeId peer, boolean hasOpened) {
    long stated = generations.own();
    return peers
        .ask(peer, stated)
        .thenCompose(
            result -> {
              if (!(result instanceof Result.NotOpen)) {
                return answered(peer, stated, result.orThrow());
              } else if (!hasOpened) {
                return probe.apply(peer).thenCompose(open -> ask(peer, true));
              }
              settled.add(peer);
              return CompletableFuture.completedFuture(false);
            });
  }

  private CompletableFuture<Boolean> answered(NodeId peer, long stated, Answer answer) {
    long known = answer.ofAsker();
    highest = Math.max(highest, known);
    if (known > generations.own()) {
      return hadData && !generations.isRenewed()
          ? CompletableFuture.completedFuture(true)
          : renew().thenCompose(renewed -> ask(peer, false));
    }
    return generations
        .record(peer, answer.own())
        .thenCompose(
            recorded -> {
              if (stated != generations.own()) {
                return ask(peer, false);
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

  private CompletableFuture<Answer> answer(NodeId from, long its) {
    return generations
        .record(from, its)
        .handle((recorded, failure) -> new Answer(generations.own(), generations.of(from)));
  }

  @Override
  public void close() {
    peers.close();
  }
}
