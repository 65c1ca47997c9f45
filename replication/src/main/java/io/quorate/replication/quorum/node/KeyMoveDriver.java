package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.merkle.MerkleTree;
import io.quorate.replication.quorum.MoveOptions;
import io.quorate.replication.quorum.MoveProgress;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.core.MoveCore;
import io.quorate.replication.quorum.core.MoveMessage;
import io.quorate.replication.quorum.core.PlacementTopology;
import io.quorate.replication.quorum.core.QuorumSizes;
import io.quorate.replication.replica.CellTable;
import io.quorate.replication.replica.Progress;
import io.quorate.replication.replica.Repair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives a change of the placement to completion: polls the nodes for their progress, and performs
 * the steps that the {@link MoveCore} decides. Runs on every node; the register lets only one node
 * settle the change. Belongs to the loop.
 */
final class KeyMoveDriver implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(KeyMoveDriver.class);
  private static final String SERVICE = "quorum-moves";
  private static final Protocol<MoveMessage.Ask, MoveMessage.Report> PROTOCOL =
      Protocol.control(
          WireFormat.of(MoveMessage.CODEC, MoveMessage.Ask.class),
          WireFormat.of(MoveMessage.CODEC, MoveMessage.Report.class),
          Duration.ofSeconds(1));
  private static final int MAX_PROBLEM = 500;

  private final Scope scope;
  private final NodeId self;
  private final CellTable table;
  private final Repair repair;
  private final PlacementRegister register;
  private final Consumer<PlacementState> found;
  private final Consumer<NodeId> onNewerPlacement;
  private final Runnable readAgain;
  private final MoveOptions options;
  private final PeerService<MoveMessage.Ask, MoveMessage.Report> peers;
  private final MoveCore core;
  private final List<Consumer<MoveProgress>> listeners = new ArrayList<>();
  private boolean polling;
  private boolean settling;
  private boolean giving;

  /** The topology under which the keys that have moved away were given to their replicas. */
  private PlacementTopology given;

  KeyMoveDriver(
      Environment environment,
      EventLoop loop,
      CellTable table,
      Repair repair,
      PlacementRegister register,
      Consumer<PlacementState> found,
      Consumer<NodeId> onNewerPlacement,
      Runnable readAgain,
      QuorumOptions options,
      StoreName name) {
    this.scope = new Scope(loop, environment.clock(), "the move of keys");
    this.self = environment.self();
    this.table = table;
    this.repair = repair;
    this.register = register;
    this.found = found;
    this.onNewerPlacement = onNewerPlacement;
    this.readAgain = readAgain;
    this.options = options.moves();
    this.core =
        new MoveCore(
            self, QuorumSizes.of(options), StoreCallRunner.nanosOf(this.options.dropDelay()));
    this.peers = name.open(environment, SERVICE, loop, PROTOCOL, Responder.immediate(this::report));
    scope.every(StoreCallRunner.nanosOf(this.options.pollInterval()), this::pollIfDue);
  }

  private PlacementTopology topology() {
    return (PlacementTopology) table.topology();
  }

  /** Called after the node has adopted a new placement state. */
  void stateChanged() {
    core.stateChanged();
  }

  /** Calls {@code listener} on the loop after every round of polling. */
  void listen(Consumer<MoveProgress> listener) {
    listeners.add(listener);
  }

  /** See {@link MoveCore#abandon}. */
  void abandon(List<NodeId> nodes) {
    core.abandon(nodes);
    repair.abandon(nodes);
  }

  void forget(Consumer<MoveProgress> listener) {
    listeners.remove(listener);
  }

  private MoveMessage.Report report(NodeId from, MoveMessage.Ask ask) {
    if (ask.epoch() > table.topology().epoch()) {
      onNewerPlacement.accept(from);
    }
    boolean writable = table.store().isWritable();
    String problem = writable ? repair.problem() : "the disk is full or has failed";
    return new MoveMessage.Report(
        table.topology().epoch(),
        repair.hasReceived(),
        repair.isServing(),
        writable,
        Text.excerpt(problem, MAX_PROBLEM),
        repair.progress().stream().map(KeyMoveDriver::range).toList());
  }

  private static MoveProgress.Range range(Progress its) {
    return new MoveProgress.Range(
        its.set(), its.keys(), its.keysInAll(), its.bytes(), its.bytesInAll());
  }

  private void pollIfDue() {
    if (!listeners.isEmpty() || core.isTurn(topology(), table.strayCount())) {
      poll();
    }
  }

  /** Polls the relevant nodes for their progress, and acts on the answers. */
  private void poll() {
    if (polling) {
      return;
    }
    polling = true;
    PlacementTopology topology = topology();
    List<CompletableFuture<Void>> answers = new ArrayList<>();
    for (NodeId node : core.nodesToAsk(topology, table.strayOwners())) {
      answers.add(ask(node).thenAccept(result -> record(node, result)));
    }
    FutureCombinators.all(answers)
        .whenComplete((v, failure) -> {
          polling = false;
          if (!scope.isClosed() && topology == topology()) {
            act(topology);
          }
        });
  }

  private void record(NodeId node, Result<MoveMessage.Report> result) {
    if (result.answer().isPresent()) {
      core.answered(node, result.orThrow());
    } else if (result.mayBeSlow()) {
      core.slow(node);
    } else {
      core.unreachable(node, scope.nowNanos());
    }
  }

  /** Asks {@code node} for its progress. */
  CompletableFuture<Result<MoveMessage.Report>> ask(NodeId node) {
    return peers.ask(node, new MoveMessage.Ask(table.topology().epoch()));
  }

  private void act(PlacementTopology topology) {
    MoveProgress progress = core.progress(topology, table.strayOwners());
    List.copyOf(listeners).forEach(listener -> listener.accept(progress));
    int movedAway = table.strayCount();
    if (!topology.isMoving() && given != topology) {
      give(topology);
      return;
    }
    switch (core.next(topology, progress, movedAway, scope.nowNanos())) {
      case SETTLE -> settle(topology.state(), progress.waitingFor());
      case FORGET -> {
        log.info("deleting keys that have moved away count={}", movedAway);
        drop(topology, 0);
      }
      case WAIT -> {}
    }
  }

  /** This node may have been away during the move, with writes that no other node has. */
  private void give(PlacementTopology topology) {
    if (!giving) {
      giving = true;
      scope.then(
          repair.giveStrays(),
          (done, failure) -> {
            giving = false;
            if (failure == null) {
              given = topology;
            } else {
              log.debug("moved keys not handed over yet", failure);
            }
          });
    }
  }

  /** Completes with true if the store is new here, and none of {@code nodes} serves. */
  CompletableFuture<Boolean> hasNeverServed(List<NodeId> nodes) {
    CompletableFuture<Boolean> all =
        CompletableFuture.completedFuture(
            nodes.contains(self) && !table.isUsed() && !repair.isServing());
    for (NodeId node : all.join() ? nodes : List.<NodeId>of()) {
      all =
          all.thenCombineAsync(
              ask(node)
                  .thenApply(
                      result -> result.answer().filter(MoveMessage.Report::serving).isEmpty()),
              Boolean::logicalAnd,
              scope);
    }
    return all.thenApply(noneServes -> noneServes && !repair.knowsUsedDisk());
  }

  /** The progress that the nodes reported last. */
  MoveProgress progress() {
    return core.progress(topology(), table.strayOwners());
  }

  private void settle(PlacementState state, List<NodeId> missing) {
    if (settling) {
      return;
    }
    settling = true;
    PlacementState settled = state.settled();
    register
        .compareAndSet(settled)
        .whenCompleteAsync(
            (put, failure) -> {
              settling = false;
              if (failure != null) {
                log.warn("placement not completed epoch={}", state.epoch(), failure);
              }
              if (failure != null || !put) {
                // The register may contain a newer state that no node has heard of.
                readAgain.run();
              } else {
                log.info(
                    "placement completed epoch={} nodes={} without={}",
                    settled.epoch(),
                    settled.current().nodes(),
                    missing);
                found.accept(settled);
              }
            },
            scope);
  }

  private void drop(PlacementTopology topology, int fromLeaf) {
    if (scope.isClosed() || fromLeaf >= MerkleTree.LEAVES || topology != topology()) {
      return;
    }
    table
        .dropStrays(fromLeaf)
        .whenComplete((next, failure) -> {
          if (failure == null) {
            scope.execute(() -> drop(topology, next));
          } else {
            log.warn("moved keys not deleted yet", failure);
          }
        });
  }

  @Override
  public void close() {
    scope.close();
    peers.close();
  }
}
