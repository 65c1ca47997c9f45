package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.store.state.CounterAddition;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records in the log of a store that all members support additions to counters. The leader does so
 * when a counter is first used, so a store without counters stays readable for 0.3.0. State is
 * owned by the scope.
 */
final class StoreLevelRecorder {
  private static final Logger log = LoggerFactory.getLogger(StoreLevelRecorder.class);

  /** The protocol level of 0.4.0. */
  private static final int LEVEL = 4;

  private static final long PAUSE_NANOS = 1_000_000_000;

  private final RaftNode<?, ?, ?> node;
  private final StoreMachine machine;
  private final PeerChannel channel;
  private final Scope scope;

  /** True during an attempt, and during the pause after it. */
  private boolean busy;

  StoreLevelRecorder(
      RaftNode<?, ?, ?> node, StoreMachine machine, PeerChannel channel, Scope scope) {
    this.node = node;
    this.machine = machine;
    this.channel = channel;
    this.scope = scope;
  }

  /** Begins an attempt unless the level is recorded. Call this on the leader. */
  void record() {
    if (busy || machine.allowsAdditions()) {
      return;
    }
    busy = true;
    confirmMembers()
        .thenCompose(all -> machine.replica().submit(CounterAddition.LEVEL_RECORD, Long.MAX_VALUE))
        .whenComplete((recorded, failure) -> {
          if (failure == null) {
            log.info("counters upgraded group={} level={}", node.group(), LEVEL);
          } else {
            log.debug("counters keep the rules of 0.3.0 group={}", node.group(), failure);
          }
          scope.execute(() -> scope.schedule(PAUSE_NANOS, () -> busy = false));
        });
  }

  private CompletableFuture<Void> confirmMembers() {
    return FutureCombinators.all(
        node.status().configuration().members().stream()
            .map(member -> channel.requireLevel(member, LEVEL, StoreService.AT_ONCE))
            .toList());
  }
}
