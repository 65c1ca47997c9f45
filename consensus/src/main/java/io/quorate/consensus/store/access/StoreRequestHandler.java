package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.state.IndexAges;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.RecentChanges;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.consensus.store.state.StoreQueryCodec;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.consensus.store.state.StoreRights;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.consensus.store.state.WaitQueues;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Request;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves, on one member of a store, the wait queues and the watches of processes outside the group.
 * Only the leader keeps queues; other members forward callers. State is owned by the scope.
 */
public final class StoreRequestHandler {
  private static final Logger log = LoggerFactory.getLogger(StoreRequestHandler.class);
  private static final long TICK_NANOS = WaitQueues.GRACE_NANOS / 3;

  /** The fraction of a caller's time-out after which a watcher gets an answer without changes. */
  private static final double IDLE_PART = 0.8;

  private final long id;
  private final RaftNode<StoreCommand, StoreResult, StoreMachine> node;
  private final StoreMachine machine;
  private final StoreService service;
  private final Scope scope;
  private final LockHandoverHandler handovers;

  private record Forwarded(NodeId leader, WaitQueues.Caller caller) {}

  /** Turns that wait at a leader. */
  private final Map<CompletableFuture<byte[]>, Forwarded> passedOn = new LinkedHashMap<>();

  private final Set<ParkedWatch> watches = new LinkedHashSet<>();

  /** The watchers in this process. */
  private final Set<StoreAccess.PageReader> readers =
      Collections.synchronizedSet(new LinkedHashSet<>());

  private boolean askingWhy;
  private Set<NodeId> voters = Set.of();
  private long knownLogId;
  private boolean ticking;
  private boolean sweeping;

  public StoreRequestHandler(
      long id, RaftNode<StoreCommand, StoreResult, StoreMachine> node, StoreMachine machine) {
    this.id = id;
    this.node = node;
    this.machine = machine;
    this.service = StoreService.of(machine.replica().environment());
    this.scope =
        new Scope(
            machine.replica().environment().eventLoop(StoreService.LOOP),
            machine.replica().environment().clock(),
            "store");
    this.handovers = new LockHandoverHandler(id, node, service.channel(), scope);
  }

  public StoreRequestHandler begin() {
    service.serve(id, this);
    machine.replica().follow(status -> scope.execute(() -> changed(status)));
    return this;
  }

  public void close() {
    service.end(id, this);
  }

  private void changed(RaftStatus status) {
    if (status.role() != Role.LEADER) {
      machine.waitQueues().clear();
    }
    withdraw(turn -> !status.leader().equals(Optional.of(turn.leader())));
    if (isCutOff()) {
      List.copyOf(watches).forEach(ParkedWatch::refuse);
      askWhyCutOff();
    }
    if (knownLogId != status.logId()) {
      knownLogId = status.logId();
      List.copyOf(watches).forEach(watch -> watch.look(false));
    }
    if (!voters.equals(status.configuration().voters())) {
      voters = status.configuration().voters();
      // An answer makes the clients query the members, before those that they know are gone.
      List.copyOf(watches).forEach(watch -> watch.look(true));
    }
  }

  /**
   * Reports to {@code reader} when this node has stopped or was removed, until the result is
   * closed. Thread-safe.
   */
  Registration reportFailure(StoreAccess.PageReader reader) {
    readers.add(reader);
    scope.execute(this::askWhyCutOff);
    return () -> readers.remove(reader);
  }

  private boolean isCutOff() {
    return node.status().leader().isEmpty() || node.failure().isPresent();
  }

  /**
   * Reads until there is a leader, since the failure of a read distinguishes an election from a
   * permanent failure.
   */
  private void askWhyCutOff() {
    if (askingWhy || readers.isEmpty() || !isCutOff()) {
      return;
    }
    askingWhy = true;
    node.read(replica -> true, Read.LINEARIZABLE)
        .whenComplete((answered, error) -> scope.execute(() -> learnedWhy(error)));
  }

  private void learnedWhy(Throwable error) {
    askingWhy = false;
    if (error != null && FinalFailureClassifier.isHopeless(error) && isCutOff()) {
      List<StoreAccess.PageReader> affected;
      synchronized (readers) {
        affected = List.copyOf(readers);
      }
      affected.forEach(reader -> reader.failed(FailureInspector.cause(error)));
    } else {
      scope.schedule(TICK_NANOS, this::askWhyCutOff);
    }
  }

  /** Requests a turn for this process. */
  public CompletableFuture<TurnReply> turn(TurnRequest turn) {
    CompletableFuture<TurnReply> future = new CompletableFuture<>();
    WaitQueues.Caller caller =
        new WaitQueues.Caller() {
          @Override
          public boolean isGone() {
            return future.isDone();
          }

          @Override
          public void answer(TurnReply reply) {
            scope.execute(() -> future.complete(reply));
          }
        };
    scope.execute(() -> route(turn, caller, true));
    return future;
  }

  /** Requests a turn for another process. Call this on the scope. */
  public void turn(Request request, TurnRequest turn, boolean passedOn) {
    // The connection of a machine that has lost power stays open, and its caller would block
    // others.
    CompletableFuture<byte[]> waiting = service.callers().monitor(request.from());
    EventLoop.Timer timeout =
        scope.schedule(request.remainingNanos(), () -> waiting.complete(null));
    waiting.whenComplete((nothing, silence) -> {
      timeout.cancel();
      if (silence != null) {
        request.respond(TurnReply.of(TurnRequest.Answer.AGAIN).encode());
      }
    });
    WaitQueues.Caller caller =
        new WaitQueues.Caller() {
          @Override
          public boolean isGone() {
            return request.isCancelled() || waiting.isCompletedExceptionally();
          }

          @Override
          public void answer(TurnReply reply) {
            request.respond(reply.encode());
            waiting.complete(null);
          }
        };
    route(turn, caller, !passedOn);
  }

  private void route(TurnRequest turn, WaitQueues.Caller caller, boolean mayPassOn) {
    RaftStatus status = node.status();
    if (node.failure().isPresent()) {
      // The caller's attempt to write will fail with the reason.
      caller.answer(TurnReply.of(TurnRequest.Answer.COMPETE));
    } else if (status.role() == Role.LEADER) {
      withState(
          replica -> replica.waitQueues().join(turn, caller, replica.records(), scope.nowNanos()),
          () -> caller.answer(TurnReply.of(TurnRequest.Answer.COMPETE)));
      tickLater();
    } else if (mayPassOn && status.leader().isPresent()) {
      passOn(status.leader().get(), turn, caller);
    } else {
      caller.answer(TurnReply.of(TurnRequest.Answer.AGAIN));
    }
  }

  private void passOn(NodeId leader, TurnRequest turn, WaitQueues.Caller caller) {
    CompletableFuture<byte[]> answer =
        service
            .channel()
            .request(
                leader,
                turn.request(StoreService.header(StoreService.PASSED_ON, id)),
                TurnRequest.TIMEOUT);
    passedOn.put(answer, new Forwarded(leader, caller));
    sweepLater();
    answer.whenComplete((bytes, error) -> {
      passedOn.remove(answer);
      TurnReply told = TurnReply.decode(bytes, error);
      if (told.answer().isTurn() && caller.isGone()) {
        declineAt(leader, turn);
      } else {
        caller.answer(told);
      }
    });
  }

  /** Withdraws the forwarded turns of callers that are gone, since they hold up others. */
  private void sweepLater() {
    if (!sweeping && !passedOn.isEmpty()) {
      sweeping = true;
      scope.schedule(
          TICK_NANOS,
          () -> {
            sweeping = false;
            withdraw(turn -> turn.caller().isGone());
            sweepLater();
          });
    }
  }

  private void withdraw(Predicate<Forwarded> unwanted) {
    passedOn.entrySet().stream()
        .filter(entry -> unwanted.test(entry.getValue()))
        .map(Map.Entry::getKey)
        .toList()
        .forEach(answer -> answer.cancel(false));
  }

  /** Offers a lock that this process has released to the next caller. Thread-safe. */
  CompletableFuture<Boolean> handOver(byte[] key, ReleasedValue released) {
    CompletableFuture<Boolean> future = new CompletableFuture<>();
    scope.execute(() ->
        handovers.handOver(
            key, released, true, taken -> scope.execute(() -> future.complete(taken))));
    return future;
  }

  /** Offers a lock that another process has released. Call this on the scope. */
  void handOver(Request request, byte[] key, ReleasedValue released, boolean passedOn) {
    handovers.handOver(
        key, released, !passedOn, taken -> request.respond(LockHandoverHandler.answer(taken)));
  }

  /** The identity of the log, as far as this node knows. */
  public long logId() {
    return node.status().logId();
  }

  /** Answers with the identity of the log; without a leader, this node may know a former one. */
  public void logId(Request request, boolean withAges) {
    RaftStatus status = node.status();
    if (status.leader().isEmpty()) {
      request.refuse("no leader is known here");
      return;
    }
    ByteWriter answer = new ByteWriter().varint(status.logId());
    if (withAges) {
      withState(
          replica -> {
            IndexAges ages = replica.indexAges();
            boolean isOwn = request.from().equals(replica.replica().environment().self());
            (isOwn ? ages.inSameProcess() : ages).write(answer);
            request.respond(answer.toByteArray());
          },
          () -> request.refuse("the replica has stopped"));
    } else {
      request.respond(answer.toByteArray());
    }
  }

  /** Declines a turn that the caller does not use. Thread-safe. */
  public void decline(TurnRequest turn, boolean mayPassOn) {
    scope.execute(() -> {
      RaftStatus status = node.status();
      if (status.role() == Role.LEADER) {
        withState(
            replica ->
                replica
                    .waitQueues()
                    .decline(turn.resource(), turn.id(), replica.records(), scope.nowNanos()),
            () -> {});
      } else if (mayPassOn) {
        status.leader().ifPresent(leader -> declineAt(leader, turn));
      }
    });
  }

  private void declineAt(NodeId leader, TurnRequest turn) {
    byte[] request = turn.request(StoreService.header(StoreService.DECLINED_PASSED_ON, id));
    service.channel().request(leader, request, TurnRequest.TIMEOUT);
  }

  private void tickLater() {
    if (!ticking) {
      ticking = true;
      scope.schedule(TICK_NANOS, this::tick);
    }
  }

  private void tick() {
    ticking = false;
    if (node.status().role() != Role.LEADER) {
      // A caller may have joined during the change of the leader.
      machine.waitQueues().clear();
      return;
    }
    withState(
        replica -> {
          replica.waitQueues().tick(replica.records(), scope.nowNanos());
          if (!replica.waitQueues().isEmpty()) {
            scope.execute(this::tickLater);
          }
        },
        () -> {});
  }

  /**
   * Sends the changes from {@code fromIndex} on to a process outside the group, as soon as there
   * are any. Call this on the scope.
   *
   * @param knownLog the identity of the log to which {@code fromIndex} belongs; -1 if unknown
   */
  public void changes(Request request, long knownLog, long fromIndex, KeyFilter filter) {
    if (node.status().leader().isEmpty()) {
      request.refuse("no leader is known here");
      return;
    }
    ParkedWatch watch = new ParkedWatch(request, knownLog, fromIndex, filter);
    watches.add(watch);
    if (request.remainingNanos() <= StoreService.AT_ONCE.toNanos()) {
      watch.look(true);
    } else {
      watch.look(false);
      scope.schedule((long) (request.remainingNanos() * IDLE_PART), () -> watch.look(true));
    }
  }

  /** A request for changes that is answered when there are some. */
  private final class ParkedWatch {
    private final Request request;
    private final long knownLog;
    private final long fromIndex;
    private final KeyFilter filter;

    /** Wakes this request; null before the first check. Guarded by this, as is {@link #ended}. */
    private RecentChanges.Watcher watcher;

    private boolean ended;

    private ParkedWatch(Request request, long knownLog, long fromIndex, KeyFilter filter) {
      this.request = request;
      this.knownLog = knownLog;
      this.fromIndex = fromIndex;
      this.filter = filter;
    }

    /** Answers if there are changes, and always if {@code last}. */
    private void look(boolean last) {
      if (watches.contains(this)) {
        withState(replica -> look(replica, last), this::refuse);
      }
    }

    private synchronized void look(StoreMachine replica, boolean last) {
      if (ended) {
        return;
      }
      RecentChanges recent = replica.recent();
      // The leader's term names a new log before this replica has applied any command of it.
      long log = logId();
      boolean otherLog = knownLog >= 0 && fromIndex > 1 && knownLog != log;
      // The caller knows no changes of the present log, so a gap is reported.
      StoreQueryCodec.Changes changes =
          recent.after(otherLog ? 0 : fromIndex, filter, replica.index());
      if (last || changes.gap() > 0 || changes.more() || !changes.changes().isEmpty()) {
        request.respond(
            new ByteWriter().varint(log).bytes(StoreQueryCodec.write(changes)).toByteArray());
        scope.execute(this::end);
        return;
      }
      if (watcher == null) {
        watcher = recent.watch(replica.index() + 1, filter, () -> scope.execute(() -> look(false)));
      }
      while (!recent.rest(watcher)) {
        recent.next(watcher);
      }
    }

    private void refuse() {
      request.refuse("no leader is known here");
      end();
    }

    private synchronized void end() {
      ended = true;
      watches.remove(this);
      if (watcher != null) {
        machine.recent().forget(watcher);
      }
    }
  }

  /**
   * Calls {@code use} with the replica's state while the state does not change.
   *
   * @param stopped called instead if the replica has stopped
   */
  private void withState(Consumer<StoreMachine> use, Runnable stopped) {
    node.read(
            replica -> {
              use.accept(replica);
              return true;
            },
            Read.LOCAL)
        .whenComplete((done, error) -> {
          if (error != null) {
            if (!(error instanceof OperationException)) {
              log.error("request to a store failed group={}", id, error);
            }
            scope.execute(stopped);
          }
        });
  }

  StoreRights rights() {
    return machine.rights();
  }
}
