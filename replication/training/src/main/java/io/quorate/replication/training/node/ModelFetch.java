package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.core.ParameterSegmentLayout;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.TrainingMessage;
import java.nio.ByteOrder;
import java.util.BitSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Fetches one version of the parameters by a roster: this worker's own segments from the master,
 * and all others from their owners. The master replaces an owner that fails, or that takes twice as
 * long as the master. Owned by the event loop.
 */
final class ModelFetch {
  private final Scope scope;
  private final MasterLink link;
  private final TrainingRequestSender sender;
  private final PeerMessage.Roster roster;
  private final long version;
  private final SharedModel model;
  private final ParameterSegmentLayout segments;
  private final int self;
  private final long beganNanos;

  /** For each owner, the index of its next segment, and the number of its open requests. */
  private final int[] next;

  private final int[] flying;

  /** The requests that each owner may have open: as many as the window has admitted rounds. */
  private int depth = ParameterSegmentLayout.HOPS;

  /** The owners that the master replaces. Their late answers are ignored. */
  private final BitSet replaced = new BitSet();

  private final BitSet arrived = new BitSet();

  /** The transfers from the master that replace owners. */
  private int replacements;

  /** The first failure of a transfer from the master; null if there is none. */
  private Throwable failure;

  private final CompletableFuture<Void> done = new CompletableFuture<>();

  /** Prepares the transfer; {@code self} is this worker's index in the roster. */
  ModelFetch(
      MasterLink link, PeerMessage.Roster roster, int self, long version, SharedModel model) {
    this.scope = link.scope();
    this.link = link;
    this.sender = link.sender();
    this.roster = roster;
    this.self = self;
    this.version = version;
    this.model = model;
    this.segments = ParameterSegmentLayout.of(model.values().length, roster.members().size(), 1);
    this.next = IntStream.range(0, segments.owners()).toArray();
    this.flying = new int[next.length];
    this.beganNanos = scope.nowNanos();
  }

  /** Completes when nothing more is written to the model. */
  CompletableFuture<Void> run() {
    for (int round = 0; round <= depth; round++) {
      for (int i = 0; i < segments.owners(); i++) {
        askNext((self + i) % segments.owners());
      }
    }
    if (self >= segments.count()) {
      replace(IntStream.range(0, segments.owners()));
    }
    return done;
  }

  private boolean hasRoom(int owner) {
    return owner == self
        ? link.relayWindow().admits(flying[self], segments.roundBytes())
        : flying[owner] < depth;
  }

  private boolean askNext(int owner) {
    int index = next[owner];
    if (index >= segments.count() || replaced.get(owner) || !hasRoom(owner)) {
      return false;
    }
    next[owner] += segments.owners();
    flying[owner]++;
    if (owner == self) {
      depth = Math.max(ParameterSegmentLayout.HOPS, flying[self]);
    }
    PeerMessage.Segment segment = segments.get(version, index);
    ask(owner, segment)
        .thenAccept(
            floats -> {
              if (!replaced.get(owner)) {
                link.put(
                    floats, segment.from(), segment.count(), ByteOrder.BIG_ENDIAN, model.values());
                arrived(index);
              }
            })
        .whenComplete((put, problem) -> landed(owner, problem));
    return true;
  }

  private CompletableFuture<TrainingMessage> ask(int owner, PeerMessage.Segment segment) {
    if (owner != self) {
      NodeId id = roster.members().get(owner).id();
      return sender.askPatiently(
          id, new PeerMessage.Relay(roster.term(), segment, roster.number()));
    }
    // This worker's segment represents its round: others also wait for their owners.
    CongestionWindow.Piece round = link.relayWindow().sent(segments.roundBytes());
    return link.ask(
            new TrainingMessage.Fetch(roster.term(), version, 0, segment.from(), segment.count()))
        .whenComplete((answer, problem) -> link.relayWindow().ended(round, problem == null));
  }

  private void landed(int owner, Throwable problem) {
    flying[owner]--;
    if (problem != null) {
      // The master ends the whole transfer if the version is obsolete.
      replace(owner == self ? IntStream.range(0, segments.owners()) : IntStream.of(owner));
    } else if (askNext(owner)) {
      // A second request lets the depth grow with the window.
      askNext(owner);
    } else if (owner == self && flying[self] == 0) {
      long nanos =
          scope.nowNanos() - beganNanos + ParameterSegmentLayout.HOPS * link.shortestNanos();
      scope.later(nanos, () -> replace(IntStream.range(0, segments.owners())));
    }
  }

  /** Fetches the missing segments of {@code owners} from the master. */
  private void replace(IntStream owners) {
    BitSet wanted = new BitSet();
    for (int owner : owners.filter(any -> !replaced.get(any)).toArray()) {
      replaced.set(owner);
      for (int index = owner; index < segments.count(); index += segments.owners()) {
        wanted.set(index, !arrived.get(index));
      }
    }
    replacements++;
    for (int from = wanted.nextSetBit(0); from >= 0; from = wanted.nextSetBit(from)) {
      int first = from;
      int end = wanted.nextClearBit(from);
      replacements++;
      link.fetch(segments.range(version, first, end), 0, model.values())
          .thenRun(() -> IntStream.range(first, end).forEach(this::arrived))
          .whenComplete((fetched, problem) -> replacementEnded(problem));
      from = end;
    }
    replacementEnded(null);
  }

  private void replacementEnded(Throwable problem) {
    failure = failure == null ? problem : failure;
    if (--replacements == 0 && failure != null) {
      replaced.set(0, segments.owners());
      done.completeExceptionally(failure);
    }
  }

  private void arrived(int index) {
    arrived.set(index);
    model.relayed(segments.get(version, index).from()).complete(null);
    if (arrived.nextClearBit(0) == segments.count()) {
      done.complete(null);
    }
  }
}
