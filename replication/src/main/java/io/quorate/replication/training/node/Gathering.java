package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import io.quorate.core.flow.Window;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.Segments;
import io.quorate.replication.training.core.Slice;
import java.util.concurrent.CompletableFuture;

/**
 * Fetches the sum of one step from the owners of its segments. A piece of the window is a round,
 * with one segment of each owner, so that all links carry the same load. The core stops a gathering
 * that is too slow. Owned by the master's event loop.
 */
final class Gathering {
  /** Receives the outcome. */
  interface Sink {
    void segment(int from, Slice floats);

    void complete();

    void fail(String reason);
  }

  private final Scope scope;
  private final Channels channels;
  private final MasterCore.Gather gather;
  private final Segments segments;
  private final Window window;
  private final Sink sink;

  /** The index of the next segment to request. */
  private int next;

  private int flyingRounds;
  private int missing;
  private boolean stopped;

  Gathering(
      Scope scope,
      Channels channels,
      MasterCore.Gather gather,
      Segments segments,
      Window window,
      Sink sink) {
    this.scope = scope;
    this.channels = channels;
    this.gather = gather;
    this.segments = segments;
    this.window = window;
    this.sink = sink;
    this.missing = segments.count();
  }

  void begin() {
    channels.meet(gather.roster());
    send();
  }

  void stop() {
    stopped = true;
  }

  private void send() {
    while (!stopped
        && next < segments.count()
        && (flyingRounds < Segments.HOPS || window.hasRoom())) {
      int first = next;
      next = Math.min(segments.count(), first + segments.owners());
      flyingRounds++;
      // Each link between workers carries a round once for each shard of a worker.
      int copies = (gather.holders().size() - 1) / segments.owners() + 1;
      Window.Piece piece = window.sent(copies * segments.roundBytes(), scope.nowNanos());
      CompletableFuture<?>[] round = new CompletableFuture<?>[next - first];
      for (int owner = 0; owner < round.length; owner++) {
        round[owner] = ask(owner, segments.get(gather.step(), first + owner));
      }
      CompletableFuture.allOf(round).whenComplete((all, failure) -> landed(piece, failure));
    }
  }

  private void landed(Window.Piece piece, Throwable failure) {
    flyingRounds--;
    if (failure == null) {
      window.answered(piece, scope.nowNanos());
    } else {
      window.lost(piece);
    }
    send();
  }

  private CompletableFuture<?> ask(int owner, PeerMessage.Segment segment) {
    PeerMessage.Roster roster = gather.roster();
    NodeId id = roster.members().get(owner).id();
    return channels
        .askPatiently(
            id, new PeerMessage.Sum(roster.term(), segment, roster.number(), gather.holders()))
        .thenApply(answer -> Channels.floats(answer, segment.count()))
        .whenComplete(
            (floats, failure) -> {
              if (stopped) {
                return;
              }
              if (failure != null) {
                stopped = true;
                String cause = Failures.text(Failures.cause(failure));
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
