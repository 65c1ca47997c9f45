package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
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
import java.util.function.LongSupplier;

/**
 * Exchanges {@link DirectoryGenerationFile} with each peer after a start, and again after changes.
 * If a peer knows a higher generation of this node than the start has found, the node has run with
 * another directory, or with a later state of this one. Owned by the event loop.
 *
 * <p>A peer learns of advances only after it has judged the generation of the start. Otherwise, an
 * old copy could advance to the generation that the peer knows.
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
  private final LongSupplier changes;
  private final PeerService<Long, Answer> peers;

  /** Peers that know this directory as the latest. */
  private final Set<NodeId> settled = new TreeSet<>();

  /** The highest generation of this node that a peer has reported. */
  private long highest;

  /** The value of {@link #changes} at the last advance; -1 before the first one of this run. */
  private long advancedAt = -1;

  /**
   * Opens the service.
   *
   * @param repairService the name of the replica's repair service
   * @param hadData whether the directory held data at the start
   * @param probe succeeds, on the loop, if a peer has opened the store
   * @param changes a number that differs after each durable change of the data
   */
  GenerationExchange(
      Environment environment,
      String repairService,
      EventLoop loop,
      DirectoryGenerationFile generations,
      boolean hadData,
      Function<NodeId, CompletableFuture<?>> probe,
      LongSupplier changes) {
    this.changes = changes;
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

  /**
   * Records a generation of {@code peer} that no copy of its directory from before this call has,
   * unless the data of that copy is current. A peer with a full disk does not advance.
   */
  CompletableFuture<Void> outdateCopiesOf(NodeId peer) {
    return ask(peer, false)
        .thenAccept(knowsLater -> {
          if (knowsLater) {
            throw new RefusedException("the disk of this node is an old copy");
          }
        });
  }

  private long statedTo(NodeId peer) {
    return settled.contains(peer) ? generations.durable() : generations.first();
  }

  /** A peer lacks the service before it has opened the store. */
  private CompletableFuture<Boolean> ask(NodeId peer, boolean hasOpened) {
    long first = generations.first();
    return peers
        .ask(peer, statedTo(peer))
        .thenCompose(result -> {
          if (!(result instanceof Result.NotOpen)) {
            return answered(peer, first, result.orThrow());
          } else if (!hasOpened) {
            return probe.apply(peer).thenCompose(open -> ask(peer, true));
          }
          settled.add(peer);
          return CompletableFuture.completedFuture(false);
        });
  }

  private CompletableFuture<Boolean> answered(NodeId peer, long first, Answer answer) {
    long known = answer.ofAsker();
    highest = Math.max(highest, known);
    if (known > statedTo(peer)) {
      return hadData && !generations.isRenewed()
          ? CompletableFuture.completedFuture(true)
          : renew().thenCompose(renewed -> ask(peer, false));
    }
    return generations
        .record(peer, answer.own())
        .thenCompose(recorded -> {
          if (first != generations.first()) {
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
    CompletableFuture<Void> advanced = CompletableFuture.allOf();
    if (settled.contains(from) && changes.getAsLong() != advancedAt) {
      advancedAt = changes.getAsLong();
      advanced = generations.advance();
    }
    return CompletableFuture.allOf(advanced, generations.record(from, its))
        .handle((recorded, failure) -> new Answer(statedTo(from), generations.of(from)));
  }

  @Override
  public void close() {
    peers.close();
  }
}
