package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.Segments;
import io.quorate.replication.training.core.Slice;
import java.util.OptionalLong;
import java.util.stream.IntStream;

/**
 * Fetches the sum of one step from the owners of its segments. The segments of an owner that fails
 * go to the next member. Owned by the master's event loop.
 */
final class Gathering {
  private static final long PAUSE_NANOS = 100_000_000;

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
  private final Sink sink;
  private final long patienceNanos;

  /** For each owner, the index of its next segment, and the member that is asked in its place. */
  private final int[] next;

  private final int[] substitutes;

  /** For each owner, the number of its segments that were requested and have not arrived. */
  private final int[] flying;

  private int missing;
  private boolean stopped;

  /** Prepares the requests; a segment that keeps failing for {@code patienceNanos} fails all. */
  Gathering(
      Scope scope,
      Channels channels,
      MasterCore.Gather gather,
      Segments segments,
      long patienceNanos,
      Sink sink) {
    this.scope = scope;
    this.channels = channels;
    this.gather = gather;
    this.segments = segments;
    this.patienceNanos = patienceNanos;
    this.sink = sink;
    this.next = IntStream.range(0, segments.owners()).toArray();
    this.substitutes = next.clone();
    this.flying = new int[next.length];
    this.missing = segments.count();
  }

  void begin() {
    channels.meet(gather.roster());
    // Round by round, so that all owners progress alike.
    for (boolean more = true; more; ) {
      more = false;
      for (int owner = 0; owner < segments.owners(); owner++) {
        more |= askNext(owner);
      }
    }
  }

  void stop() {
    stopped = true;
  }

  /** Requests the next segment of an owner; returns false if there is none, or no room for it. */
  private boolean askNext(int owner) {
    int index = next[owner];
    NodeId id = gather.roster().members().get(substitutes[owner]).id();
    int copies = (gather.holders().size() - 1) / segments.owners() + 1;
    if (index >= segments.count()
        || flying[owner] >= segments.depth(channels.shortestNanos(id), copies)) {
      return false;
    }
    next[owner] += segments.owners();
    flying[owner]++;
    ask(index, OptionalLong.empty());
    return true;
  }

  private void ask(int index, OptionalLong failedNanos) {
    if (stopped) {
      return;
    }
    int owner = index % segments.owners();
    int member = substitutes[owner];
    NodeId id = gather.roster().members().get(member).id();
    PeerMessage.Segment segment = segments.get(gather.step(), index);
    channels
        .ask(
            id,
            new PeerMessage.Sum(
                gather.roster().term(), segment, gather.roster().number(), gather.holders()))
        .thenApply(answer -> Channels.floats(answer, segment.count()))
        .whenComplete(
            (floats, failure) -> {
              if (stopped) {
                return;
              }
              long sinceNanos = failedNanos.orElse(scope.nowNanos());
              if (failure == null) {
                arrived(owner, segment, floats);
              } else if (scope.nowNanos() - sinceNanos > patienceNanos) {
                stopped = true;
                sink.fail(
                    "worker "
                        + id
                        + " could not add a segment: "
                        + Failures.text(Failures.cause(failure)));
              } else {
                substitutes[owner] = (member + 1) % segments.owners();
                scope.later(PAUSE_NANOS, () -> ask(index, OptionalLong.of(sinceNanos)));
              }
            });
  }

  private void arrived(int owner, PeerMessage.Segment segment, Slice floats) {
    sink.segment(segment.from(), floats);
    if (--missing == 0) {
      sink.complete();
    } else {
      flying[owner]--;
      // A second request lets the depth grow once the round trip is known.
      if (askNext(owner)) {
        askNext(owner);
      }
    }
  }
}
