package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.calls.PeerZoneExchange;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.core.PlacementTopology;
import io.quorate.replication.replica.CellTable;
import io.quorate.replication.replica.Identity;
import io.quorate.replication.replica.Repair;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects the components with which a node follows and changes the placement. Belongs to the loop.
 */
final class PlacementSubsystem implements PlacementFollower.Steps, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PlacementSubsystem.class);

  private final EventLoop loop;
  private final CellTable table;
  private final Repair repair;
  private final Identity identity;
  private final Runnable onChange;
  private final PlacementFollower follower;
  private final KeyMoveDriver mover;
  private final PlacementChangeHandler changes;
  private final Metrics metrics;

  /** The labels of this store's metrics. */
  private final String[] labels;

  /**
   * Starts to follow the placement.
   *
   * @param onChange called when the table has switched to another placement
   */
  PlacementSubsystem(
      Environment environment,
      EventLoop loop,
      CellTable table,
      Repair repair,
      Identity identity,
      PlacementRegister register,
      QuorumOptions options,
      StoreName name,
      PeerZoneExchange zones,
      Runnable onChange) {
    this.loop = loop;
    this.table = table;
    this.repair = repair;
    this.identity = identity;
    this.onChange = onChange;
    String directory = options.local().directory();
    this.mover =
        new KeyMoveDriver(
            environment,
            loop,
            table,
            repair,
            register,
            this::found,
            this::look,
            this::readRegister,
            options,
            name);
    this.labels = name.labels();
    this.metrics = environment.metrics();
    metrics.describe("quorum_placement_epoch", "Epoch of the placement that this node uses.");
    metrics.gauge("quorum_placement_epoch", this::epoch, labels);
    metrics.describe("quorum_keys_moved_away", "Keys on this node that have moved to other nodes.");
    metrics.gauge("quorum_keys_moved_away", table::strayCount, labels);
    this.changes =
        new PlacementChangeHandler(
            environment,
            loop,
            register,
            mover,
            zones,
            options,
            this::state,
            this::found,
            this::readRegister);
    repair.onNewerTopology(this::look);
    PlacementFile file = new PlacementFile(environment.storage(), directory);
    Executor disk = environment.blockingExecutor(Text.nameOfPath(directory) + "-placement");
    PlacementState first = state();
    disk.execute(() -> file.keepRoom(first, name.generation()));
    this.follower =
        new PlacementFollower(
            new Scope(loop, environment.clock(), "the placement"),
            register,
            new PlacementExchange(environment, name, loop, this::state),
            state -> file.write(state, name.generation()),
            disk,
            this);
  }

  PlacementState state() {
    return ((PlacementTopology) table.topology()).state();
  }

  KeyMoveDriver mover() {
    return mover;
  }

  PlacementChangeHandler changes() {
    return changes;
  }

  /** Fetches the newer state that {@code peer} has. */
  void look(NodeId peer) {
    follower.look(peer);
  }

  void readRegister() {
    follower.look();
  }

  private void found(PlacementState state) {
    follower.offer(state);
  }

  @Override
  public long epoch() {
    return table.topology().epoch();
  }

  @Override
  public CompletableFuture<Void> prepare(PlacementState next) {
    CompletableFuture<Void> before =
        missesKeysBefore(next) ? identity.becomeOldCopy() : CompletableFuture.completedFuture(null);
    return before.thenCompose(v -> table.prepare(new PlacementTopology(next), loop));
  }

  private boolean missesKeysBefore(PlacementState next) {
    return table.isUsed()
        && ((PlacementTopology) table.topology()).missesKeysBefore(next, identity.clock().self());
  }

  @Override
  public void adopt(PlacementState next) {
    boolean missed = missesKeysBefore(next);
    table.adopt();
    log.info(
        "placement adopted epoch={} nodes={} moving={}",
        next.epoch(),
        next.nodes(),
        next.isMoving());
    if (missed) {
      repair.topologyChangedUnseen();
    } else {
      repair.topologyChanged();
    }
    mover.stateChanged();
    onChange.run();
    changes.stateChanged();
  }

  @Override
  public void close() {
    follower.close();
    changes.close();
    mover.close();
    metrics.remove("quorum_placement_epoch", labels);
    metrics.remove("quorum_keys_moved_away", labels);
  }
}
