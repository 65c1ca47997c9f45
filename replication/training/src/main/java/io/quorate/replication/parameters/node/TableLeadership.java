package io.quorate.replication.parameters.node;

import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The terms in which this node leads the tables of a job. Owned by the tables' loop. */
final class TableLeadership {
  private final NodeId self;
  private final Scope scope;
  private final ParameterMessenger messenger;

  /** Empty unless the tables were opened on a cluster. */
  private final Optional<AgreedTableLeader> agreed;

  private Optional<SlotLeaderDriver> last = Optional.empty();
  private CompletableFuture<Void> announced = CompletableFuture.allOf();

  TableLeadership(
      NodeId self, Scope scope, ParameterMessenger messenger, Optional<AgreedTableLeader> agreed) {
    this.self = self;
    this.scope = scope;
    this.messenger = messenger;
    this.agreed = agreed;
  }

  /** The leader on this node, if this node leads now. */
  Optional<SlotLeaderDriver> current() {
    return last.filter(leader -> !leader.isClosed());
  }

  /** Installs {@code leader}, and announces it in a cluster. Idempotent. */
  void takeOver(SlotLeaderDriver leader, long term, boolean trains) {
    if (!leader.isClosed() && !last.equals(Optional.of(leader))) {
      install(leader);
      agreed.ifPresent(its -> announced = its.announce(scope, term, self, trains));
    }
  }

  /** Replaces this node's leader without an announcement. */
  void install(SlotLeaderDriver leader) {
    close();
    last = Optional.of(leader);
    messenger.lead(leader);
    if (scope.isClosed()) {
      close();
    }
  }

  /** Closes this node's leader if the cluster has named another node since its announcement. */
  CompletableFuture<Void> stepDownIfReplaced() {
    Optional<SlotLeaderDriver> own = current();
    if (own.isEmpty() || !announced.isDone() || isSelf(agreed.orElseThrow().get())) {
      return CompletableFuture.allOf();
    }
    return agreed
        .orElseThrow()
        .read()
        .thenAcceptAsync(
            found -> {
              if (!isSelf(AgreedTableLeader.leaderIn(found))) {
                own.get().close("another node leads the tables");
              }
            },
            scope::finish);
  }

  private boolean isSelf(Optional<NodeId> node) {
    return node.equals(Optional.of(self));
  }

  void close() {
    last.ifPresent(leader -> leader.close("parameter store was closed"));
  }
}
