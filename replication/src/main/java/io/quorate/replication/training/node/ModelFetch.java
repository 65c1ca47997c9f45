package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.Segments;
import io.quorate.replication.training.core.TrainingMessage;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Fetches one version of the parameters by a roster: this worker's own segments from the master,
 * and all others from their owners. The master replaces an owner that fails. Owned by the event
 * loop.
 */
final class ModelFetch {
  private final MasterLink link;
  private final Channels channels;
  private final PeerMessage.Roster roster;
  private final long version;
  private final SharedModel model;
  private final Segments segments;

  /** For each owner, the index of its next segment. */
  private final int[] next;

  private final BitSet failed = new BitSet();

  ModelFetch(
      MasterLink link,
      Channels channels,
      PeerMessage.Roster roster,
      long version,
      SharedModel model) {
    this.link = link;
    this.channels = channels;
    this.roster = roster;
    this.version = version;
    this.model = model;
    this.segments = Segments.of(model.values().length, roster.members().size());
    this.next = IntStream.range(0, segments.owners()).toArray();
  }

  /** Completes when nothing more is written to the model. */
  CompletableFuture<Void> run() {
    int self =
        Math.max(
            0,
            roster.members().stream()
                .map(PeerMessage.Member::id)
                .toList()
                .indexOf(channels.self()));
    List<CompletableFuture<Void>> chains = new ArrayList<>();
    // A relayed segment takes two round trips.
    long nanos =
        roster.members().stream()
            .mapToLong(member -> channels.shortestNanos(member.id()))
            .max()
            .orElseThrow();
    int depth = segments.depth(link.shortestNanos() + Math.max(nanos, link.shortestNanos()), 1);
    for (int i = 0;
        i < Math.min(segments.count() + segments.owners(), depth * segments.owners());
        i++) {
      CompletableFuture<Void> chain = new CompletableFuture<>();
      chains.add(chain);
      fetchNext((self + i) % segments.owners(), chain);
    }
    return CompletableFuture.allOf(chains.toArray(CompletableFuture<?>[]::new));
  }

  private void fetchNext(int owner, CompletableFuture<Void> chain) {
    if (next[owner] >= segments.count()) {
      chain.complete(null);
      return;
    }
    PeerMessage.Segment segment = segments.get(version, next[owner]);
    next[owner] += segments.owners();
    fetch(owner, segment)
        .whenComplete(
            (done, failure) -> {
              if (failure == null) {
                model.relayed(segment.from()).complete(null);
                fetchNext(owner, chain);
              } else {
                chain.completeExceptionally(failure);
              }
            });
  }

  private CompletableFuture<Void> fetch(int owner, PeerMessage.Segment segment) {
    NodeId id = roster.members().get(owner).id();
    if (failed.get(owner)) {
      return link.fetch(segment, 0, model.values());
    }
    CompletableFuture<TrainingMessage> answer =
        id.equals(channels.self())
            ? link.ask(
                new TrainingMessage.Fetch(
                    roster.term(), version, 0, segment.from(), segment.count()))
            : channels.ask(id, new PeerMessage.Relay(roster.term(), segment, roster.number()));
    return answer
        .thenAccept(
            floats ->
                link.put(
                    floats, segment.from(), segment.count(), ByteOrder.BIG_ENDIAN, model.values()))
        .exceptionallyCompose(
            failure -> {
              failed.set(owner);
              return fetch(owner, segment);
            });
  }
}
