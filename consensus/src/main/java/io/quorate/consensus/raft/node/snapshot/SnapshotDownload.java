package io.quorate.consensus.raft.node.snapshot;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.node.GroupState;
import io.quorate.consensus.raft.node.RaftNodeResources;
import io.quorate.core.NodeId;
import io.quorate.core.flow.RoundTripEstimator;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.RangeCopy;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

/**
 * Copies files of a snapshot from the leader, with as many pieces in flight as the link carries.
 * Owned by the group's loop.
 *
 * <p>A request has the name of a file, the offset and the maximum length, as varints. Its answer is
 * 1 and the bytes, or 0 if the file is gone because a newer snapshot has replaced it.
 */
public final class SnapshotDownload implements RangeCopy.Mover {
  static final int MAX_PIECE_BYTES = 1 << 20;
  static final int MAX_NAME_BYTES = 64;

  private static final int MAX_ATTEMPTS = 10;
  private static final long MIN_TIMEOUT_NANOS = 10_000_000_000L;

  /** Attempts that fail at once are repeated for at least this time. */
  private static final long RETRY_FOR_NANOS = 4_500_000_000L;

  /** The bytes {@code [from, to)} of a file, which are written to {@code sink} in order. */
  public record Part(String name, long from, long to, Sink sink) {}

  /** Stores pieces. Blocks. */
  public interface Sink {
    void write(long offset, byte[] bytes) throws IOException;
  }

  /** The leader does not have a file, or its release does not send it. */
  static final class GoneException extends IOException {
    GoneException(String name) {
      super("a newer snapshot has replaced " + name);
    }
  }

  private final RaftNodeResources node;
  private final Scope scope;
  private final long groupId;
  private final Supplier<Optional<NodeId>> leader;
  private final List<Part> parts;
  private final RoundTripEstimator roundTrip = new RoundTripEstimator(MIN_TIMEOUT_NANOS);

  /** The first failure of a sink, after which nothing is written. Written where sinks run. */
  private volatile Exception notWritten;

  public SnapshotDownload(GroupState<?, ?> state, List<Part> parts) {
    this(state, parts, state::leaderWhileRunning);
  }

  /** Copies from the member that {@code source} names, instead of the leader. */
  public SnapshotDownload(
      GroupState<?, ?> state, List<Part> parts, Supplier<Optional<NodeId>> source) {
    this.node = state.node();
    this.scope = state.scope();
    this.groupId = state.group().id();
    this.leader = source;
    this.parts = parts;
  }

  /** Begins the download. The result completes on the loop. */
  public CompletableFuture<Void> run() {
    List<RangeCopy.Range> ranges =
        parts.stream().map(part -> new RangeCopy.Range(part.from(), part.to())).toList();
    return leader
        .get()
        .map(from -> RangeCopy.ofSnapshot(node.environment(), scope, from))
        .map(copy -> copy.run(ranges, this))
        .orElseGet(SnapshotDownload::withoutLeader);
  }

  private static <T> CompletableFuture<T> withoutLeader() {
    return CompletableFuture.failedFuture(
        new IOException("there is no leader to copy a snapshot from"));
  }

  @Override
  public CompletableFuture<byte[]> request(RangeCopy.Piece piece, byte[] nothing) {
    Optional<NodeId> from = leader.get();
    if (from.isEmpty()) {
      return withoutLeader();
    }
    String name = parts.get(piece.range()).name();
    byte[] request =
        ClientService.header(ClientService.FILE, groupId)
            .text(name)
            .varint(piece.offset())
            .varint(piece.bytes())
            .toByteArray();
    long sentNanos = scope.nowNanos();
    return ClientService.of(node.environment())
        .channel()
        .requestAdmitted(from.get(), request, Duration.ofNanos(roundTrip.timeoutNanos()))
        .thenApplyAsync(
            answer -> {
              if (answer.length != 1 + piece.bytes() || answer[0] == 0) {
                throw new CompletionException(new GoneException(name));
              }
              roundTrip.answered(scope.nowNanos() - sentNanos);
              return Arrays.copyOfRange(answer, 1, answer.length);
            },
            scope::finish);
  }

  @Override
  public CompletableFuture<Void> write(RangeCopy.Piece piece, byte[] received) {
    Sink sink = parts.get(piece.range()).sink();
    return scope.blocking(
        node.blocking(),
        () -> {
          if (notWritten != null) {
            throw notWritten;
          }
          try {
            sink.write(piece.offset(), received);
          } catch (IOException | RuntimeException e) {
            notWritten = e;
            throw e;
          }
          return null;
        });
  }

  @Override
  public boolean resumes(RangeCopy.Gap gap) {
    roundTrip.timedOut();
    return gap.attempts() < MAX_ATTEMPTS || gap.nanos() < RETRY_FOR_NANOS;
  }
}
