package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.remote.SegmentWindow;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.ParameterSegmentLayout;
import io.quorate.replication.training.core.PeerMessage;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Fetches the sum of one step from the owners of its segments. The window counts each segment of
 * the first owner as a whole round, and so limits the open requests to every owner. The core stops
 * a gathering that is too slow. Owned by the master's event loop.
 */
final class GradientSumFetch {
  /** Receives the outcome. */
  interface Sink {
    void segment(int from, ByteArraySlice floats);

    void complete();

    void fail(String reason);
  }

  private final TrainingRequestSender sender;
  private final MasterCore.Gather gather;
  private final ParameterSegmentLayout segments;
  private final SegmentWindow window;
  private final Sink sink;

  /** The bytes of a round on each link between workers, which carries it once for each shard. */
  private final int roundBytes;

  /** For each owner, the index of its next segment, and the number of its open requests. */
  private final int[] next;

  private final int[] flying;

  /** The requests that each owner may have open: as many as the window has admitted rounds. */
  private int depth = ParameterSegmentLayout.HOPS;

  private int missing;
  private boolean stopped;

  GradientSumFetch(
      TrainingRequestSender sender,
      MasterCore.Gather gather,
      ParameterSegmentLayout segments,
      SegmentWindow window,
      Sink sink) {
    this.sender = sender;
    this.gather = gather;
    this.segments = segments;
    this.window = window;
    this.sink = sink;
    this.roundBytes =
        segments.roundBytes() * ((gather.holders().size() - 1) / segments.owners() + 1);
    this.next = IntStream.range(0, segments.owners()).toArray();
    this.flying = new int[next.length];
    this.missing = segments.count();
  }

  void begin() {
    sender.meet(gather.roster());
    // Round by round, so that all owners progress alike.
    for (int round = 0; round <= depth; round++) {
      IntStream.range(0, segments.owners()).forEach(this::askNext);
    }
  }

  void stop() {
    stopped = true;
  }

  private void askNext(int owner) {
    int index = next[owner];
    if (stopped
        || index >= segments.count()
        || !(owner == 0 ? window.admits(flying[0], roundBytes) : flying[owner] < depth)) {
      return;
    }
    next[owner] += segments.owners();
    flying[owner]++;
    if (owner == 0) {
      depth = Math.max(ParameterSegmentLayout.HOPS, flying[0]);
    }
    Optional<CongestionWindow.Piece> round =
        owner == 0 ? Optional.of(window.sent(roundBytes)) : Optional.empty();
    ask(owner, segments.get(gather.step(), index))
        .whenComplete(
            (floats, failure) -> {
              round.ifPresent(sent -> window.ended(sent, failure == null));
              flying[owner]--;
              // A second request lets the depth grow with the window.
              askNext(owner);
              askNext(owner);
            });
  }

  private CompletableFuture<?> ask(int owner, PeerMessage.Segment segment) {
    PeerMessage.Roster roster = gather.roster();
    NodeId id = roster.members().get(owner).id();
    return sender
        .askPatiently(
            id, new PeerMessage.Sum(roster.term(), segment, roster.number(), gather.holders()))
        .thenApply(answer -> TrainingRequestSender.floats(answer, segment.count()))
        .whenComplete(
            (floats, failure) -> {
              if (stopped) {
                return;
              }
              if (failure != null) {
                stopped = true;
                String cause = FailureInspector.text(FailureInspector.cause(failure));
                sink.fail("worker " + id + " could not add a segment: " + cause);
                return;
              }
              sink.segment(segment.from(), floats);
              if (--missing == 0) {
                sink.complete();
              }
            });
  }
}
