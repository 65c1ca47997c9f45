package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ListenerRegistry;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.remote.Result;
import io.quorate.partitioning.Member;
import io.quorate.replication.calls.PeerZoneExchange;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.quorum.MoveProgress;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementChange;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.core.PartitionerBackedPlacement;
import io.quorate.replication.quorum.core.QuorumSizes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the placement changes that are requested on this node: validates each change, starts it
 * in the register, and reports its outcome. Belongs to the loop.
 */
final class PlacementChangeHandler {
  private static final int MAX_OBSTACLES = 5;
  private static final Logger log = LoggerFactory.getLogger(PlacementChangeHandler.class);

  private static final int ATTEMPTS = 10;
  private static final long RETRY_NANOS = 200_000_000L;

  private final Environment environment;
  private final EventLoop loop;
  private final PlacementRegister register;
  private final KeyMoveDriver mover;
  private final PeerZoneExchange zones;
  private final QuorumOptions options;
  private final Supplier<PlacementState> state;
  private final Consumer<PlacementState> found;
  private final Runnable readAgain;
  private final Map<Call, Consumer<MoveProgress>> calls = new LinkedHashMap<>();

  /** A change that has begun. */
  private static final class Call {
    final PlacementState moving;
    final ListenerRegistry<MoveProgress> listeners;
    final CompletableFuture<PlacementState> result = new CompletableFuture<>();
    long keys = -1;
    List<NodeId> waitingFor = List.of();
    long movedAtNanos;

    Call(PlacementState moving, ListenerRegistry<MoveProgress> listeners, long nowNanos) {
      this.moving = moving;
      this.listeners = listeners;
      this.movedAtNanos = nowNanos;
    }
  }

  /**
   * Creates an object without changes.
   *
   * @param found receives each state that is read from the register or put there
   * @param readAgain called if a state may be in the register that no node has heard of
   */
  PlacementChangeHandler(
      Environment environment,
      EventLoop loop,
      PlacementRegister register,
      KeyMoveDriver mover,
      PeerZoneExchange zones,
      QuorumOptions options,
      Supplier<PlacementState> state,
      Consumer<PlacementState> found,
      Runnable readAgain) {
    this.environment = environment;
    this.loop = loop;
    this.register = register;
    this.mover = mover;
    this.zones = zones;
    this.options = options;
    this.state = state;
    this.found = found;
    this.readAgain = readAgain;
  }

  /** Begins a change; completes when it is settled. */
  CompletableFuture<PlacementState> change(
      OptionalLong epoch, PlacementChange change, Consumer<MoveProgress> listener) {
    return read()
        .thenCompose(newest -> {
          Placement next = checked(newest, epoch, change);
          return newcomersReady(newest, newest.moveTo(next), true)
              .thenCompose(v -> inZones(next))
              .thenCompose(zoned -> begin(newest.moveTo(zoned), listener));
        });
  }

  /** A node that is down keeps the zone that it has stated last. */
  private CompletableFuture<Placement> inZones(Placement next) {
    return zones
        .ask(next.nodes())
        .thenApply(answered -> ZonePlacementMonitor.inZones(next, statedBy(next)));
  }

  private Map<NodeId, String> statedBy(Placement placement) {
    Map<NodeId, String> stated = new TreeMap<>(zones.all());
    stated.keySet().retainAll(new TreeSet<>(placement.nodes()));
    return stated;
  }

  /**
   * Makes the placement follow the cluster's membership. Completes or cancels a change in progress
   * first, and is not refused because of a node that is down or has not opened the store.
   *
   * @param onNodes gives a placement with exactly {@code nodes}
   */
  CompletableFuture<Void> use(SortedSet<NodeId> nodes, UnaryOperator<Placement> onNodes) {
    return read()
        .thenCompose(newest -> {
          if (newest.isMoving()) {
            CompletableFuture<?> ended =
                leadsTo(newest, nodes) ? follow(newest, any -> {}) : put(newest.cancelled());
            return ended.thenCompose(v -> use(nodes, onNodes));
          } else if (newest.nodes().equals(List.copyOf(nodes))) {
            return CompletableFuture.completedFuture(null);
          }
          PlacementChange change = PlacementChange.to(onNodes.apply(newest.current()));
          Placement next = checked(newest, OptionalLong.empty(), change);
          return newcomersReady(newest, newest.moveTo(next), false)
              .thenCompose(v -> inZones(next))
              .thenCompose(zoned -> moveOrPlace(newest, zoned));
        });
  }

  /** Returns whether the move adds only nodes of the list, and removes none of them. */
  private static boolean leadsTo(PlacementState moving, SortedSet<NodeId> nodes) {
    List<NodeId> before = moving.current().nodes();
    List<NodeId> after = moving.next().orElseThrow().nodes();
    return moving.nodes().stream()
        .allMatch(node ->
            before.contains(node) == after.contains(node)
                || after.contains(node) == nodes.contains(node));
  }

  /** A store that has never served has no keys to move, and no quorum that could move them. */
  private CompletableFuture<Void> moveOrPlace(PlacementState newest, Placement next) {
    return mover
        .hasNeverServed(newest.nodes())
        .thenCompose(isEmpty ->
            isEmpty
                ? put(new PlacementState(newest.epoch() + 1, next, Optional.empty()))
                : begin(newest.moveTo(next), any -> {}).thenRun(() -> {}));
  }

  private CompletableFuture<PlacementState> begin(
      PlacementState moving, Consumer<MoveProgress> listener) {
    warnOfMissingZones(moving.next().orElseThrow());
    return put(moving).thenComposeAsync(v -> follow(moving, listener), loop);
  }

  /** Cancels the change in progress, so that all keys stay on their former replicas. */
  CompletableFuture<PlacementState> cancel() {
    return read()
        .thenCompose(newest -> {
          if (!newest.isMoving()) {
            throw new RefusedException("no change is in progress at epoch " + newest.epoch());
          }
          PlacementState cancelled = newest.cancelled();
          return put(cancelled).thenApply(v -> cancelled);
        });
  }

  private CompletableFuture<PlacementState> read() {
    return register
        .read()
        .thenApplyAsync(
            newest -> {
              PlacementState its =
                  newest.orElseThrow(() -> new RefusedException(QuorumNodeOpener.NOT_FORMED));
              found.accept(its);
              requireNoOldRegister(its.epoch());
              return its;
            },
            loop);
  }

  /** The nodes ignore states that are older than their own. */
  private void requireNoOldRegister(long epoch) {
    long own = state.get().epoch();
    if (epoch < own) {
      throw new RefusedException(
          "the register has the placement of epoch "
              + epoch
              + ", this node that of epoch "
              + own
              + ", so the register was restored from an old backup: repeat"
              + " PlacementRegister.forceTo with the present placement until its epoch is above "
              + own);
    }
  }

  private Placement checked(PlacementState newest, OptionalLong epoch, PlacementChange change) {
    if (epoch.isPresent() && epoch.getAsLong() != newest.epoch()) {
      throw new RefusedException(
          "epoch must be that of the placement, " + newest.epoch() + ", was " + epoch.getAsLong());
    }
    if (newest.isMoving()) {
      throw new RefusedException(
          "a change is in progress at epoch "
              + newest.epoch()
              + ", from "
              + newest.current().nodes()
              + " to "
              + newest.next().orElseThrow().nodes()
              + ", and waits for "
              + mover.progress().waitingFor()
              + ": cancelChange ends it");
    }
    Placement next = change.applyTo(newest.current());
    for (List<NodeId> set : next.sets()) {
      QuorumSizes.of(options).requireIntersection(set.size());
    }
    return next;
  }

  /** A member without a zone counts as a zone of its own, wherever it really is. */
  private static void warnOfMissingZones(Placement next) {
    if (next instanceof PartitionerBackedPlacement its) {
      List<NodeId> without =
          its.partitioner().members().stream()
              .filter(member -> member.zone().isEmpty())
              .map(Member::node)
              .toList();
      if (!without.isEmpty() && without.size() < next.nodes().size()) {
        log.warn(
            "nodes have no zone, so two replicas of a key may be in one zone; start them with"
                + " EnvironmentOptions.withZone, or remove them and add them with"
                + " PlacementChange.add(Member) nodes={}",
            without);
      }
    }
  }

  /** Nodes that are to hold keys for the first time must answer, and have room. */
  private CompletableFuture<Void> newcomersReady(
      PlacementState newest, PlacementState moving, boolean mustAnswer) {
    List<NodeId> newcomers = new ArrayList<>(moving.nodes());
    newcomers.removeAll(newest.nodes());
    List<CompletableFuture<Void>> ready = new ArrayList<>();
    for (NodeId node : newcomers) {
      CompletableFuture<Void> its = new CompletableFuture<>();
      askNewcomer(node, ATTEMPTS, mustAnswer, its);
      ready.add(its);
    }
    return FutureCombinators.all(ready);
  }

  /** More than once: the first question may find no connection yet. */
  private void askNewcomer(
      NodeId node, int attempts, boolean mustAnswer, CompletableFuture<Void> ready) {
    mover
        .ask(node)
        .thenApply(Result::orThrow)
        .whenCompleteAsync(
            (report, failure) -> {
              if (failure == null && report.writable()) {
                ready.complete(null);
              } else if (failure == null) {
                ready.completeExceptionally(
                    new RefusedException(
                        "node needs free disk space to be added; the disk of "
                            + node
                            + " is full or has failed"));
              } else if (attempts > 1) {
                loop.schedule(
                    RETRY_NANOS, () -> askNewcomer(node, attempts - 1, mustAnswer, ready));
              } else if (!mustAnswer) {
                ready.complete(null);
              } else {
                ready.completeExceptionally(
                    new RefusedException(
                        "node must be reachable to be added; " + node + " does not" + " answer",
                        failure));
              }
            },
            loop);
  }

  private CompletableFuture<Void> put(PlacementState next) {
    return register
        .compareAndSet(next)
        .whenCompleteAsync(
            (put, failure) -> {
              if (failure != null) {
                readAgain.run();
              }
            },
            loop)
        .thenAcceptAsync(
            put -> {
              if (!put) {
                throw new RefusedException(
                    "another change came first, epoch " + next.epoch() + " already exists");
              }
              log.info(
                  "placement changing epoch={} from={} to={}",
                  next.epoch(),
                  next.current().nodes(),
                  next.next().map(Placement::nodes).orElse(List.of()));
              found.accept(next);
            },
            loop);
  }

  private CompletableFuture<PlacementState> follow(
      PlacementState moving, Consumer<MoveProgress> listener) {
    ListenerRegistry<MoveProgress> listeners =
        ListenerRegistry.ofState(environment, "placement change");
    listeners.add(listener);
    Call call = new Call(moving, listeners, environment.clock().monotonicNanos());
    Consumer<MoveProgress> told = progress -> told(call, progress);
    calls.put(call, told);
    mover.listen(told);
    stateChanged();
    return call.result;
  }

  private void told(Call call, MoveProgress progress) {
    if (progress.state().epoch() != call.moving.epoch()) {
      return;
    }
    long nowNanos = environment.clock().monotonicNanos();
    if (progress.keys() > call.keys || !progress.waitingFor().equals(call.waitingFor)) {
      call.movedAtNanos = nowNanos;
    }
    call.keys = Math.max(call.keys, progress.keys());
    call.waitingFor = progress.waitingFor();
    call.listeners.tell(progress);
    if (nowNanos - call.movedAtNanos > StoreCallRunner.nanosOf(options.moves().patience())) {
      end(call)
          .completeExceptionally(
              new IndeterminateException(
                  "the change is still in progress, but no keys have moved for "
                      + options.moves().patience()
                      + ": "
                      + obstacles(progress)
                      + "; start these nodes or make room on them, or call cancelChange. If most"
                      + " replicas of some keys are lost for good, call acceptLoss on the nodes"
                      + " that lack keys, or see PlacementRegister.forceTo"));
    }
  }

  /** The first few problems of the nodes that lack keys, each with the nodes that report it. */
  private static String obstacles(MoveProgress progress) {
    Map<String, List<NodeId>> nodes = new LinkedHashMap<>();
    for (NodeId node : progress.waitingFor()) {
      String problem = progress.nodes().get(node).problem();
      nodes.computeIfAbsent(problem, first -> new ArrayList<>()).add(node);
    }
    return nodes.entrySet().stream()
        .limit(MAX_OBSTACLES)
        .map(each ->
            each.getValue() + " lack keys" + (each.getKey().isEmpty() ? "" : ": ") + each.getKey())
        .collect(Collectors.joining("; "));
  }

  private CompletableFuture<PlacementState> end(Call call) {
    mover.forget(calls.remove(call));
    return call.result;
  }

  /** Completes the calls whose changes have ended, after the node has adopted a new state. */
  void stateChanged() {
    PlacementState now = state.get();
    for (Call call : List.copyOf(calls.keySet())) {
      if (now.epoch() > call.moving.epoch()) {
        finish(call, now);
      }
    }
  }

  private void finish(Call call, PlacementState now) {
    boolean next = now.epoch() == call.moving.epoch() + 1;
    // If the next move has begun, its source placement shows how this change ended.
    boolean known = next || now.epoch() == call.moving.epoch() + 2 && now.isMoving();
    if (known && now.current().equals(call.moving.next().orElseThrow())) {
      call.listeners.tell(new MoveProgress(now, new java.util.TreeMap<>()));
      end(call).complete(call.moving.settled());
    } else if (known) {
      end(call)
          .completeExceptionally(
              new RefusedException(
                  "the change was cancelled, all keys are in their former places: " + now));
    } else {
      end(call)
          .completeExceptionally(
              new IndeterminateException(
                  "later changes replaced it before its result was known: " + now));
    }
  }

  void close() {
    for (Call call : List.copyOf(calls.keySet())) {
      end(call)
          .completeExceptionally(
              new IndeterminateException(
                  "the store was closed; the other nodes continue the change"));
    }
  }

  /** The progress of the current change; empty if there is none. */
  Optional<MoveProgress> inProgress() {
    return state.get().isMoving() ? Optional.of(mover.progress()) : Optional.empty();
  }
}
