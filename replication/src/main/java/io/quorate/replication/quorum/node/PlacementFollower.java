package io.quorate.replication.quorum.node;

import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a node on the newest placement: learns of the placement, prepares for it, records it on
 * disk, and only then adopts it. The node never returns to an earlier placement. Belongs to the
 * loop.
 */
final class PlacementFollower implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PlacementFollower.class);

  /**
   * The interval between reads of the register. Its notifications and other nodes report changes
   * earlier.
   */
  private static final long LOOK_NANOS = 300_000_000_000L;

  /** The delay after a failed read of the register. */
  private static final long FAILURE_NANOS = 5_000_000_000L;

  private static final long RETRY_NANOS = 500_000_000L;

  /** The minimum pause between reads of the register, however many reads are requested. */
  private static final long REST_NANOS = 20_000_000L;

  private final Scope scope;
  private final PlacementRegister register;
  private final PlacementExchange exchange;
  private final Consumer<PlacementState> file;
  private final Executor disk;
  private final Steps steps;
  private final PlacementRegister.Watch watch;
  private PlacementState newest;
  private boolean going;
  private boolean looking;
  private boolean retrying;

  /** The steps by which the node switches to another placement state. */
  interface Steps {
    /** The epoch of the placement that the node uses. */
    long epoch();

    /** Prepares for the state, without any visible effect. */
    CompletableFuture<Void> prepare(PlacementState next);

    /** Switches the node to the state. */
    void adopt(PlacementState next);
  }

  PlacementFollower(
      Scope scope,
      PlacementRegister register,
      PlacementExchange exchange,
      Consumer<PlacementState> file,
      Executor disk,
      Steps steps) {
    this.scope = scope;
    this.register = register;
    this.exchange = exchange;
    this.file = file;
    this.disk = disk;
    this.steps = steps;
    this.watch = register.watch(state -> scope.execute(() -> offer(state)));
    look();
    scope.every(LOOK_NANOS, this::look);
  }

  /** Reads the register, unless a read is in progress. */
  void look() {
    if (!looking && !scope.isClosed()) {
      looking = true;
      read();
    }
  }

  /** Gets the newer state of {@code peer}, or that of the register if the peer does not answer. */
  void look(NodeId peer) {
    if (looking || scope.isClosed()) {
      return;
    }
    looking = true;
    exchange
        .ask(peer)
        .whenComplete((state, failure) -> {
          if (failure == null && state.isPresent()) {
            looked();
            offer(state.get());
          } else if (!scope.isClosed()) {
            read();
          }
        });
  }

  private void read() {
    scope.then(
        register.read(),
        (state, failure) -> {
          looked();
          if (failure == null) {
            state.ifPresent(this::offer);
          } else {
            log.debug("the placement cannot be read", failure);
            lookAgain();
          }
        });
  }

  private void lookAgain() {
    if (!retrying) {
      retrying = true;
      scope.later(
          FAILURE_NANOS,
          () -> {
            retrying = false;
            look();
          });
    }
  }

  private void looked() {
    scope.later(REST_NANOS, () -> looking = false);
  }

  /** Reports a state that the node may not have adopted yet. */
  void offer(PlacementState state) {
    if (state.epoch() > steps.epoch() && (newest == null || state.epoch() > newest.epoch())) {
      newest = state;
      go();
    }
  }

  private void go() {
    if (going || scope.isClosed() || newest == null || newest.epoch() <= steps.epoch()) {
      return;
    }
    going = true;
    PlacementState next = newest;
    steps
        .prepare(next)
        .thenCompose(v -> write(next))
        .whenComplete((v, failure) -> {
          going = false;
          if (scope.isClosed()) {
            return;
          }
          if (failure == null) {
            steps.adopt(next);
            go();
          } else {
            log.warn("placement rejected epoch={}", next.epoch(), failure);
            scope.later(RETRY_NANOS, this::go);
          }
        });
  }

  private CompletableFuture<Void> write(PlacementState state) {
    return scope.blocking(
        disk,
        () -> {
          file.accept(state);
          return null;
        });
  }

  @Override
  public void close() {
    scope.close();
    watch.close();
    exchange.close();
  }
}
