package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.BulkTraffic;
import io.quorate.replication.calls.KeyValueConverter;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.core.QuorumMessage;
import io.quorate.replication.replica.CellReadAhead;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Delivers hints. The hints of each replica are sent in passes over their keys, as fast as the
 * replica's {@link HintWindow} allows. A refused or unanswered hint waits for the next pass, so it
 * does not block the others.
 *
 * <p>A replica compares the version of a hint like that of any write, so an old hint is harmless.
 * If the key has moved, its new replicas get the hint. Owned by the event loop.
 */
final class HintSender {
  /** The interval at which passes begin and time-outs are checked. */
  private static final long TICK_NANOS = 200_000_000;

  private static final int KEYS_PER_TURN = 256;

  /** No placement has this epoch, so replicas of all releases refuse it without a sync. */
  static final long NO_EPOCH = 0;

  private final HintLog hintLog;
  private final QuorumNode node;
  private final Scope scope;
  private final Environment environment;
  private final Map<NodeId, Target> targets = new TreeMap<>();
  private long lastOperation = -1;

  /** A replica that has hints. */
  private static final class Target {
    final NodeId id;
    final HintWindow window;
    final CellReadAhead hints;

    /** The remaining keys of the present pass. */
    final Deque<Key> pass = new ArrayDeque<>();

    /** The hints that have been read for the next piece; empty unless {@link #busy}. */
    final List<QuorumMessage.Request> piece = new ArrayList<>();

    int pieceBytes;

    /** True while hints are being read or sent. */
    boolean busy;

    /** True from a refusal until the next tick. */
    boolean refusing;

    /** True from a new connection until the replica's store has sent anything. */
    boolean opening;

    /** The operation that measures the distance ahead of a piece, and its time; 0 if none has. */
    long probe;

    long probeNanos;

    Target(NodeId id, HintWindow window, HintLog log) {
      this.hints = new CellReadAhead(key -> log.read(id, key));
      this.id = id;
      this.window = window;
    }
  }

  /** Delivers hints until {@code scope} closes. */
  HintSender(HintLog hintLog, QuorumNode node, Scope scope, Environment environment) {
    this.environment = environment;
    this.hintLog = hintLog;
    this.node = node;
    this.scope = scope;
    scope.every(TICK_NANOS, this::tick);
  }

  /** Hints and operations share replies; a hint's number is odd. */
  static boolean isHint(long operation) {
    return (operation & 1) == 1;
  }

  private long nextOperation() {
    lastOperation += 2;
    return lastOperation;
  }

  HintLog log() {
    return hintLog;
  }

  void keep(NodeId target, Key key, Cell cell) {
    hintLog.keep(target, key, cell);
  }

  /** Resends without waiting for the time-out: hints on the former connection may be lost. */
  void connected(NodeId replica) {
    Target target = targets.get(replica);
    if (target != null) {
      target.window.reconnected();
      target.opening = true;
    }
  }

  /** Resends if the replica's first message is a request: it may only now have opened its store. */
  void askedBy(NodeId replica) {
    Target target = targets.get(replica);
    if (target != null && target.opening) {
      target.opening = false;
      target.window.reconnected();
    }
  }

  /** Resends without waiting for the time-out: the keys may have other replicas now. */
  void placementChanged() {
    targets.values().forEach(target -> target.window.releaseAll());
  }

  private void tick() {
    List<NodeId> ids = hintLog.targets();
    targets.values().removeIf(target -> !target.busy && !ids.contains(target.id));
    for (NodeId id : ids) {
      Target target = targets.computeIfAbsent(id, this::newTarget);
      target.refusing = false;
      target.window.expire(scope.nowNanos());
      if (target.pass.isEmpty()) {
        target.hints.clear();
        target.pass.addAll(hintLog.keys(id));
      }
      fillWindow(target);
    }
  }

  private Target newTarget(NodeId id) {
    Runnable resume = () -> Optional.ofNullable(targets.get(id)).ifPresent(this::fillWindow);
    HintWindow window =
        new HintWindow(
            () ->
                CongestionWindow.of(environment)
                    .within(BulkTraffic.lane(environment, id, scope, resume)),
            this::nextOperation);
    return new Target(id, window, hintLog);
  }

  private void fillWindow(Target target) {
    if (!target.busy) {
      target.busy = true;
      continuePass(target);
    }
  }

  private void continuePass(Target target) {
    for (int i = 0; i < KEYS_PER_TURN; i++) {
      if (scope.isClosed()) {
        return;
      }
      boolean isOver = target.refusing || target.pass.isEmpty();
      if (isOver || target.pieceBytes >= target.window.pieceBytes()) {
        sendPiece(target);
      }
      if (isOver || (target.piece.isEmpty() && !target.window.hasRoom(node.isCrowded(target.id)))) {
        target.busy = false;
        return;
      }
      Key key = target.pass.poll();
      if (target.window.isInFlight(key)) {
        continue;
      }
      // A damaged hint reads as absent, so the future does not fail.
      CompletableFuture<Optional<Cell>> hint = target.hints.read(key, target.pass);
      if (!hint.isDone()) {
        hint.thenAccept(its -> {
          scope.execute(() -> continuePass(target));
          gather(target, key, its);
        });
        return;
      }
      gather(target, key, hint.join());
    }
    scope.execute(() -> continuePass(target));
  }

  private void gather(Target target, Key key, Optional<Cell> hint) {
    if (hint.isEmpty() || scope.isClosed()) {
      target.window.remove(key);
      return;
    }
    Cell cell = hint.get();
    List<NodeId> owners = node.topology().setOf(key.bytes());
    if (!owners.contains(target.id)) {
      owners.forEach(owner -> hintLog.keep(owner, key, cell));
      hintLog.delivered(target.id, key, cell.tag());
      target.window.remove(key);
      return;
    }
    int bytes = KeyValueConverter.OVERHEAD_BYTES + key.bytes().length + cell.value().length;
    long operation = target.window.sent(key, cell.tag(), bytes, scope.nowNanos());
    target.piece.add(new QuorumMessage.Write(operation, node.topology().epoch(), key, cell));
    target.pieceBytes += bytes;
  }

  /** Ends the piece with a read whose refusal is the receipt. */
  private void sendPiece(Target target) {
    if (!target.piece.isEmpty()) {
      if (target.window.isIdle()) {
        target.probe = nextOperation();
        target.probeNanos = scope.nowNanos();
        node.sendNow(target.id, List.of(QuorumMessage.Read.probe(target.probe, NO_EPOCH)));
      }
      long receipt = target.window.pieceSent(target.pieceBytes, scope.nowNanos());
      target.piece.add(QuorumMessage.Read.probe(receipt, NO_EPOCH));
      node.sendNow(target.id, target.piece);
      target.piece.clear();
      target.pieceBytes = 0;
    }
  }

  void answered(NodeId from, QuorumMessage.Reply reply) {
    Target target = targets.get(from);
    if (target == null || scope.isClosed()) {
      return;
    }
    target.opening = false;
    if (reply.operation() == target.probe) {
      BulkTraffic.measured(environment, from, scope.nowNanos() - target.probeNanos);
      return;
    }
    if (target.window.received(reply.operation(), scope.nowNanos())) {
      fillWindow(target);
      return;
    }
    if (reply instanceof QuorumMessage.Refused refused
        && refused.reason() != QuorumMessage.Reason.TOO_OLD) {
      target.refusing |= target.window.refused(reply.operation());
      return;
    }
    target
        .window
        .acknowledged(reply.operation(), scope.nowNanos())
        .ifPresent(delivery -> hintLog.delivered(from, delivery.key, delivery.tag));
    fillWindow(target);
  }

  CompletableFuture<Void> shutdown() {
    return hintLog.shutdown();
  }
}
