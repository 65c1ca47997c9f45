package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.bulk.BulkTransport;
import io.quorate.replication.training.ReplicaVector.Precision;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.codec.BucketKernels;
import io.quorate.replication.training.core.ReplicaMessage;
import io.quorate.replication.training.core.TrainingMessage;
import java.io.Serial;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * Moves the vectors of replicas between nodes, in buckets that the receiver requests. On TCP they
 * travel on the transport's bulk connections, and otherwise as answers of the job's service.
 *
 * <p>A fixed number of buckets is in flight, and their length follows the round trip. So the queue
 * on a narrow link stays short, and heartbeats pass. Owned by the event loop.
 */
final class BucketTransfer {
  /** The buckets that a transfer should have in flight. */
  private static final int WIDTH = 8;

  private static final int MIN_LENGTH = 1 << 10;

  /** The largest bucket that shares a connection with other messages. */
  private static final int MAX_MESSAGE_BYTES = 128 << 10;

  /** Buckets grow while they wait for less than this beyond the shortest round trip. */
  private static final long SHORT_QUEUE_NANOS = 50_000_000;

  private static final long LONG_QUEUE_NANOS = 200_000_000;

  /** The time that a peer gets beyond the master's limit, which finds a frozen worker first. */
  private static final Duration GRACE = Duration.ofSeconds(1);

  /** A request has failed because of {@code peer}, or the link to it. */
  static final class PeerException extends RuntimeException {
    @Serial private static final long serialVersionUID = 1;

    private final transient NodeId peer;

    PeerException(NodeId peer, String problem) {
      super("no values from " + peer + ": " + problem);
      this.peer = peer;
    }

    NodeId peer() {
      return peer;
    }
  }

  /** The work on one range of a vector. */
  interface Piece {
    CompletableFuture<?> move(long from, int count);
  }

  private final Scope scope;
  private final ReplicaAccess access;
  private final Optional<BulkTransport> bulk;
  private final String service;
  private final Duration timeout;

  /** The shortest round trip of a bucket from each peer. */
  private final Map<NodeId, Long> baseNanos = new TreeMap<>();

  private int length = MIN_LENGTH;
  private TrainingRequestSender sender;

  BucketTransfer(
      Environment environment, Scope scope, ReplicaAccess access, TrainingOptions options) {
    this.scope = scope;
    this.access = access;
    this.bulk =
        environment.transport() instanceof BulkTransport own ? Optional.of(own) : Optional.empty();
    this.service = TrainingMessage.service(options);
    this.timeout = options.limits().workerTimeout().plus(GRACE);
  }

  void use(TrainingRequestSender opened) {
    sender = opened;
    baseNanos.clear();
  }

  /**
   * Moves a range in pieces, until it ends or a piece fails. The {@code sources} that send at the
   * same time share the memory of {@link #WIDTH} full buckets.
   */
  CompletableFuture<Void> inPieces(long from, long to, int sources, Piece piece) {
    int senders = Math.max(1, sources);
    int width = Math.max(2, WIDTH / senders);
    int share = access.bucketLength() * WIDTH / Math.max(WIDTH, width * senders);
    Pieces pieces = new Pieces(from, to, Math.max(MIN_LENGTH, share), piece);
    for (int i = 0; i < width; i++) {
      pieces.next();
    }
    return pieces.done;
  }

  private final class Pieces {
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private final long end;
    private final int maxLength;
    private final Piece piece;
    private long start;
    private int flying;

    Pieces(long start, long end, int maxLength, Piece piece) {
      this.start = start;
      this.end = end;
      this.maxLength = maxLength;
      this.piece = piece;
    }

    void next() {
      if (start == end && flying == 0) {
        done.complete(null);
      }
      if (start == end || done.isDone()) {
        return;
      }
      long from = start;
      int count = (int) Math.min(Math.min(length, maxLength), end - from);
      start += count;
      flying++;
      FutureCombinators.begun(() -> piece.move(from, count).thenRun(() -> {}))
          .whenComplete((moved, failure) -> {
            flying--;
            if (failure == null) {
              next();
            } else {
              done.completeExceptionally(failure);
            }
          });
    }
  }

  /** Lends a bucket for {@code count} values to {@code work}, until its future has completed. */
  CompletableFuture<Void> withBucket(
      int count, Precision precision, Function<MemorySegment, CompletableFuture<Void>> work) {
    return access
        .takeBucket(count)
        .thenCompose(room ->
            FutureCombinators.begun(
                    () -> work.apply(BucketKernels.slice(room, precision, 0, count)))
                .whenComplete((done, failure) -> access.giveBack(room)));
  }

  /** The values of a peer's vector, which are requested as long as they are {@code wanted}. */
  record Remote(
      NodeId peer, ReplicaMessage.Source source, Precision precision, BooleanSupplier wanted) {}

  /** Copies a range of a peer's vector to the same range of {@code into}. */
  CompletableFuture<Void> copy(
      Remote remote, long from, long to, int sources, ReplicaAccess.Vector into) {
    Precision precision = remote.precision;
    return inPieces(
        from,
        to,
        sources,
        (at, count) ->
            withBucket(
                count,
                precision,
                bucket ->
                    pull(remote, at, bucket)
                        .thenCompose(pulled ->
                            access.beside(
                                () -> into.use(own -> own.write(at, precision, bucket))))));
  }

  /** Fills {@code bucket} with the values of a peer from index {@code from} on. */
  CompletableFuture<Void> pull(Remote remote, long from, MemorySegment bucket) {
    if (!remote.wanted.getAsBoolean()) {
      return CompletableFuture.failedFuture(new RefusedException("the transfer is obsolete"));
    }
    int count = (int) bucket.byteSize() / remote.precision.bytes();
    Optional<BulkTransport> direct = bulk.filter(own -> own.reaches(remote.peer));
    int most = direct.isPresent() ? count : maxMessageBytes() / remote.precision.bytes();
    if (count > most) {
      long bytes = (long) most * remote.precision.bytes();
      return pull(remote, from, bucket.asSlice(0, bytes))
          .thenCompose(first -> pull(remote, from + most, bucket.asSlice(bytes)));
    }
    byte[] request = new ReplicaMessage.Pull(remote.source, from, count).encode();
    long sentNanos = scope.nowNanos();
    CompletableFuture<Boolean> filled = new CompletableFuture<>();
    scope.then(
        direct
            .map(own -> own.fetch(remote.peer, service, request, bucket, timeout))
            .orElseGet(() -> ask(remote.peer, request, bucket)),
        (bytes, failure) -> {
          if (failure != null || (bytes != 0 && bytes != bucket.byteSize())) {
            length = MIN_LENGTH;
            String problem =
                failure == null ? "it sent " + bytes + " bytes" : FailureInspector.reason(failure);
            filled.completeExceptionally(new PeerException(remote.peer, problem));
            return;
          }
          if (bytes > 0) {
            adapt(remote.peer, count, scope.nowNanos() - sentNanos);
          }
          filled.complete(bytes > 0);
        });
    return filled.thenCompose(
        isFilled -> isFilled ? CompletableFuture.allOf() : pull(remote, from, bucket));
  }

  private int maxMessageBytes() {
    return Math.min(MAX_MESSAGE_BYTES, sender.channel().maxPayloadBytes());
  }

  private CompletableFuture<Integer> ask(NodeId peer, byte[] request, MemorySegment bucket) {
    return sender
        .askForBytes(peer, request, timeout)
        .thenApply(answer -> {
          if (answer.length == bucket.byteSize()) {
            bucket.copyFrom(MemorySegment.ofArray(answer));
            sender.channel().recycle(answer);
          }
          return answer.length;
        });
  }

  private void adapt(NodeId peer, int count, long nanos) {
    long queueNanos = nanos - baseNanos.merge(peer, nanos, Math::min);
    if (queueNanos < SHORT_QUEUE_NANOS) {
      length = Math.max(length, Math.min(2 * count, access.bucketLength()));
    } else if (queueNanos > LONG_QUEUE_NANOS) {
      length = Math.max(MIN_LENGTH, Math.min(length, count / 2));
    }
  }

  /** Returns whether {@code pull} lies within a vector and fits into a bucket. */
  boolean fits(ReplicaMessage.Pull pull) {
    return pull.count() > 0
        && pull.count() <= access.bucketLength()
        && pull.from() >= 0
        && pull.from() <= access.size() - pull.count();
  }

  /** Answers a pull that {@link #fits} with the values of {@code vector}. */
  void serve(
      Request request, ReplicaMessage.Pull pull, Precision precision, ReplicaAccess.Vector vector) {
    withBucket(
            pull.count(),
            precision,
            bucket ->
                access
                    .beside(() -> vector.use(own -> own.read(pull.from(), precision, bucket)))
                    .thenCompose(read -> respond(request, bucket)))
        .whenComplete((sent, failure) -> {
          if (failure != null) {
            request.refuse(FailureInspector.text(FailureInspector.cause(failure)));
          }
        });
  }

  private CompletableFuture<Void> respond(Request request, MemorySegment bucket) {
    if (request instanceof BulkTransport.BulkRequest direct) {
      return direct.respond(bucket);
    }
    byte[] answer = sender.channel().array((int) bucket.byteSize());
    MemorySegment.ofArray(answer).copyFrom(bucket);
    request.respondAndRecycle(answer);
    return CompletableFuture.allOf();
  }
}
