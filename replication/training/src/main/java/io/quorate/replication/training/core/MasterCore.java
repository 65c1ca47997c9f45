package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The master of one job in one term, as a pure state machine. Its owner calls {@link #step} from
 * one event loop, with a {@link Tick} every few milliseconds. This class tracks the workers and
 * handles their requests; {@link TrainingStepScheduler} schedules the steps.
 *
 * <p>Invariants:
 *
 * <ul>
 *   <li>each (step, shard) enters the state once, regardless of which workers computed it and how
 *       often;
 *   <li>a message of another term changes nothing;
 *   <li>with a stateful codec a shard changes its worker only when the master has the shard's
 *       residual: at an anchor (each checkpoint). If a worker is lost in between, training returns
 *       to the anchor and repeats the steps with bit-identical results. A worker that leaves hands
 *       over its residuals;
 *   <li>every wait for a worker is bounded: a step ends, or the job fails and names the workers
 *       that delayed the step. Only a master without any worker waits indefinitely, and reports
 *       that it is waiting.
 * </ul>
 */
public final class MasterCore implements MasterInputs, MasterEffects {
  private record Parked(long id, long sinceNanos) {}

  /**
   * The longest time for which a request is parked: short enough to answer before the worker times
   * out, and long enough to avoid needless polls.
   */
  private static final long PARK_NANOS = 250_000_000;

  /** The longest time between two notices that there is no worker. */
  private static final long ALONE_NANOS = 30_000_000_000L;

  private static final int MAX_LANES = 256;

  /** Larger models would exceed a worker's first window, and are fetched in pieces. */
  private static final int MAX_SUPPLIED_PARAMETERS = 1 << 14;

  private final long term;
  private final TrainingOptions options;
  private final TreeMap<NodeId, Long> heardNanos = new TreeMap<>();
  private final TreeMap<Place, Parked> parked = new TreeMap<>();

  private final WorkerAdmissionCheck admission;

  /** The number of lanes of each worker that have asked for work. */
  private final TreeMap<NodeId, Integer> lanes = new TreeMap<>();

  /** The last version of the parameters that each worker has received with a task. */
  private final TreeMap<NodeId, Long> supplied = new TreeMap<>();

  /** Workers that only hand over their residuals before they leave. */
  private final Set<NodeId> leaving = new TreeSet<>();

  private final ResultBuffers buffers;
  private final List<Effect> effects = new ArrayList<>();
  private final TrainingStepScheduler scheduler;
  private final WorkerFailureDetector failureDetector;

  /** Workers that have heard that the job is over. */
  private final Set<NodeId> told = new TreeSet<>();

  private boolean dismissed;

  /**
   * True if workers stay after the end until it is {@link Settled}: if this master dies before the
   * last state is durable, the next one has steps to take again.
   */
  private boolean keepsWorkers;

  /** The time since which there has been no worker, and the time of the last notice about that. */
  private long aloneNanos;

  private long saidAloneNanos;

  /** The time at which work was last handed out. */
  private long lastNanos;

  /**
   * Creates a master that continues from {@code state}. A master that saves checkpoints expects a
   * {@code Settled} input.
   */
  public MasterCore(MasterSettings settings, TrainingState state, long nowNanos) {
    this.term = settings.term();
    this.options = settings.options();
    this.keepsWorkers = settings.saves() != MasterSettings.Saves.NEVER;
    this.failureDetector = new WorkerFailureDetector(options.limits().workerTimeout(), nowNanos);
    this.aloneNanos = nowNanos;
    this.saidAloneNanos = nowNanos;
    if (settings.replicas().isPresent()) {
      this.scheduler = new ReplicaScheduler(settings, state, effects, nowNanos);
    } else if (options.sync().isLockStep()) {
      this.scheduler = new ArrayScheduler(settings, state, effects, nowNanos);
    } else {
      this.scheduler = new FreeRun(settings, state, effects, nowNanos);
    }
    this.admission = new WorkerAdmissionCheck(options, scheduler.parameters());
    this.buffers = new ResultBuffers(9L * scheduler.parameters() + 1_024);
  }

  public List<Effect> step(Input input) {
    switch (input) {
      case Asked asked -> asked(asked);
      case Tick tick -> tick(tick.nowNanos());
      case Resumed resumed -> admission.resume(resumed.data());
      case Numbered numbered -> admission.requireRun(numbered.run());
      case UsedUp used -> {
        buffers.usedUp(used.results());
        if (scheduler instanceof ArrayScheduler steps) {
          steps.usedUp(used.results().size());
          handOut(lastNanos);
        }
      }
      case Checkpoint checkpoint -> scheduler.request(checkpoint.factor());
      case Disconnected gone -> {
        scheduler.peers.active().remove(gone.worker());
        // An answer to a parked request would be lost with the connection.
        unpark(gone.worker(), new TrainingMessage.Idle());
        if (heardNanos.containsKey(gone.worker())) {
          scheduler.disconnect(gone.worker(), gone.nowNanos());
          handOut(gone.nowNanos());
        }
      }
      case Gathered gathered -> ((ArrayScheduler) scheduler).gathered(gathered);
      case GatherFailed failed -> {
        ((ArrayScheduler) scheduler).gatherFailed(failed);
        handOut(failed.nowNanos());
      }
      case RosterAnswered answer -> {
        ((ReplicaScheduler) scheduler).answered(answer);
        handOut(answer.nowNanos());
      }
      case StateCopied copied -> {
        ((ReplicaScheduler) scheduler).copied(copied);
        handOut(copied.nowNanos());
      }
      case Outdated outdated -> {
        ((ReplicaScheduler) scheduler).outdated(outdated.worker(), outdated.nowNanos());
        handOut(outdated.nowNanos());
      }
      case Reduced reduced -> {
        scheduler.reduced(reduced, heardNanos.size());
        scheduler.suspensions.reduced();
        handOut(reduced.nowNanos());
      }
      case Spoiled spoiled -> {
        scheduler.spoiled(spoiled);
        handOut(spoiled.nowNanos());
      }
      case ReduceFailed failed -> scheduler.broken(failed);
      case Finish finish -> {
        scheduler.finish();
        handOut(finish.nowNanos());
      }
      case Settled settled -> {
        keepsWorkers = false;
        handOut(settled.nowNanos());
      }
    }
    if (scheduler.isOver()) {
      buffers.release();
    }
    if (isOver() && !dismissed && told.containsAll(heardNanos.keySet())) {
      dismissed = true;
      effects.add(new Dismissed());
    }
    List<Effect> out = List.copyOf(effects);
    effects.clear();
    return out;
  }

  /** The parameters of {@code version}, which change in place once that step has its sum. */
  public Optional<float[]> parameters(long version) {
    return scheduler.vector(version, 0);
  }

  /** Returns whether the job has ended and the workers are no longer needed. */
  private boolean isOver() {
    return scheduler.isOver() && !keepsWorkers;
  }

  private void asked(Asked asked) {
    TrainingMessage message = asked.message();
    if (message instanceof PeerMessage.Data own) {
      answer(asked, new PeerMessage.Data(admission.propose(asked.from(), own.description())));
      return;
    }
    if (message instanceof TrainingMessage.Join join) {
      join(asked, join);
      return;
    }
    if (!heardNanos.containsKey(asked.from()) || term(message) != term) {
      answer(asked, new TrainingMessage.JoinAgain());
      return;
    }
    heardNanos.put(asked.from(), asked.nowNanos());
    if (message instanceof TrainingMessage.Leave) {
      answer(asked, new TrainingMessage.Taken());
      lose(asked.from(), asked.nowNanos());
      handOut(asked.nowNanos());
    } else if (isOver()) {
      told.add(asked.from());
      answer(asked, new TrainingMessage.Finished());
    } else if (message instanceof TrainingMessage.Poll poll) {
      poll(asked, poll.lane());
    } else if (message instanceof PeerMessage.Next next) {
      if (scheduler.isWanted(asked.from(), next.done())) {
        answer(asked, new TrainingMessage.Idle());
      } else {
        poll(asked, next.done().lane());
      }
    } else if (scheduler.isOver()) {
      answer(asked, new TrainingMessage.Stale());
    } else if (message instanceof PeerMessage peer) {
      answer(asked, peerRequest(asked, peer));
      handOut(asked.nowNanos());
    } else if (message instanceof TrainingMessage.Fetch fetch) {
      fetch(asked, fetch);
    } else if (message instanceof TrainingMessage.Part part) {
      part(asked, part);
    } else if (message instanceof TrainingMessage.Busy busy) {
      boolean wanted = scheduler.isWanted(asked.from(), busy.work());
      answer(asked, wanted ? new TrainingMessage.Taken() : new TrainingMessage.Stale());
    } else if (message instanceof TrainingMessage.Failed failed) {
      answer(asked, new TrainingMessage.Taken());
      fail(asked.from(), failed.work(), failed.reason(), asked.nowNanos());
    } else {
      effects.add(new Refuse(asked.id(), "a master does not take this message"));
    }
  }

  private TrainingMessage peerRequest(Asked asked, PeerMessage message) {
    NodeId worker = asked.from();
    if (message instanceof ReplicaMessage.StateOffer offer
        && scheduler instanceof ReplicaScheduler steps) {
      steps.offer(worker, offer, asked.nowNanos());
      return new TrainingMessage.Taken();
    } else if (message instanceof ReplicaMessage.StateOffer) {
      return new TrainingMessage.Rejected(
          "worker " + worker + " has a Replica, but the job's master trains on arrays");
    } else if (message instanceof PeerMessage.Offer && scheduler instanceof ReplicaScheduler) {
      return new TrainingMessage.Rejected(
          "worker " + worker + " trains on arrays, but the job's master has a Replica");
    } else if (message instanceof PeerMessage.Offer offer) {
      scheduler.peers.offer(worker, offer);
      return new TrainingMessage.Taken();
    } else if (message instanceof PeerMessage.Leaving
        && scheduler instanceof ArrayScheduler steps) {
      leaving.add(worker);
      return new PeerMessage.Handover(term, steps.leave(worker));
    } else if (message instanceof PeerMessage.Ready ready
        && PartBuffer.isLoss(ready.lossSum(), ready.weight())) {
      if (scheduler.hold(worker, ready, asked.nowNanos())) {
        scheduler.suspensions.delivered(worker);
        buffers.release();
        return new TrainingMessage.Taken();
      }
    }
    return new TrainingMessage.Stale();
  }

  private static long term(TrainingMessage message) {
    if (message instanceof TrainingMessage.Poll poll) {
      return poll.term();
    } else if (message instanceof TrainingMessage.Fetch fetch) {
      return fetch.term();
    } else if (message instanceof TrainingMessage.Part part) {
      return part.work().term();
    } else if (message instanceof TrainingMessage.Busy busy) {
      return busy.work().term();
    } else if (message instanceof TrainingMessage.Failed failed) {
      return failed.work().term();
    } else if (message instanceof TrainingMessage.Leave leave) {
      return leave.term();
    } else if (message instanceof PeerMessage peer) {
      return peer.term();
    }
    return -1;
  }

  private void join(Asked asked, TrainingMessage.Join join) {
    Optional<TrainingMessage> refusal = admission.refusal(asked.from(), join);
    if (refusal.isPresent()) {
      if (refusal.get() instanceof TrainingMessage.OtherData other) {
        effects.add(new Refused(asked.from(), other.reason()));
      }
      answer(asked, refusal.get());
    } else {
      // A worker that joins again has dropped its earlier work.
      if (heardNanos.containsKey(asked.from())) {
        lose(asked.from(), asked.nowNanos());
      }
      heardNanos.put(asked.from(), asked.nowNanos());
      scheduler.workers = heardNanos.size();
      effects.add(new Joined(asked.from(), admission.admit(asked.from(), join)));
      answer(asked, new TrainingMessage.Welcome(term));
      if (heardNanos.size() == 1) {
        scheduler.begin(asked.nowNanos());
      }
    }
  }

  private void poll(Asked asked, int lane) {
    scheduler.forgetLane(asked.from(), lane);
    scheduler.peers.active().add(asked.from());
    int known = lanes.getOrDefault(asked.from(), 0);
    if (lane >= known && lane < MAX_LANES) {
      lanes.put(asked.from(), lane + 1);
      scheduler.lanes += lane + 1 - known;
    }
    Place place = new Place(asked.from(), lane);
    Parked before = parked.put(place, new Parked(asked.id(), asked.nowNanos()));
    if (before != null) {
      effects.add(new Answer(before.id(), new TrainingMessage.Idle()));
    }
    handOut(asked.nowNanos());
  }

  /** Assigns work to parked requests, and answers the requests that have waited long enough. */
  private void handOut(long nowNanos) {
    lastNanos = nowNanos;
    scheduler.suspensions.retain(heardNanos.keySet());
    scheduler.suspensions.readmit(scheduler::hasFailures, nowNanos);
    for (Place place : List.copyOf(parked.keySet())) {
      Optional<TrainingMessage.Task> task = assign(place, nowNanos);
      boolean over = isOver();
      if (task.isPresent()) {
        effects.add(new Answer(parked.remove(place).id(), supply(place.worker(), task.get())));
      } else if (over || nowNanos - parked.get(place).sinceNanos() >= PARK_NANOS) {
        TrainingMessage message =
            over ? new TrainingMessage.Finished() : new TrainingMessage.Idle();
        if (over) {
          told.add(place.worker());
        }
        effects.add(new Answer(parked.remove(place).id(), message));
      }
    }
  }

  private Optional<TrainingMessage.Task> assign(Place place, long nowNanos) {
    WorkerSuspensionPolicy suspensions = scheduler.suspensions;
    int workers = heardNanos.size();
    if (!suspensions.admits(place.worker(), workers) || leaving.contains(place.worker())) {
      return Optional.empty();
    }
    Optional<TrainingMessage.Task> task =
        scheduler.assign(place.worker(), place.lane(), suspensions.available(workers), nowNanos);
    task.ifPresent(given -> suspensions.assigned(place.worker()));
    return task;
  }

  /** Adds the parameters of a small model to {@code task}, which saves a round trip. */
  private TrainingMessage supply(NodeId worker, TrainingMessage.Task task) {
    if (scheduler.parameters() > MAX_SUPPLIED_PARAMETERS || !scheduler.peers.contains(worker)) {
      return task;
    }
    Optional<float[]> parameters = scheduler.vector(task.version(), 0);
    if (parameters.isEmpty()
        || Objects.equals(supplied.put(worker, task.version()), task.version())) {
      return task;
    }
    scheduler.sent(Float.BYTES * scheduler.parameters());
    return new PeerMessage.Supplied(task, ByteArraySlice.of(parameters.get()));
  }

  private void fetch(Asked asked, TrainingMessage.Fetch fetch) {
    Optional<float[]> vector = scheduler.vector(fetch.version(), fetch.vector());
    if (vector.isEmpty()) {
      answer(asked, new TrainingMessage.Stale());
    } else if (fetch.from() > vector.get().length
        || fetch.count() > vector.get().length - fetch.from()) {
      effects.add(
          new Refuse(
              asked.id(),
              "no parameters " + fetch.from() + " to " + ((long) fetch.from() + fetch.count())));
    } else {
      if (fetch.count() < scheduler.parameters()) {
        failureDetector.piece(asked.nowNanos());
      }
      if (scheduler instanceof ArrayScheduler steps) {
        steps.fetched(asked.from(), fetch);
      }
      scheduler.sent(Float.BYTES * fetch.count());
      effects.add(
          new AnswerFloats(asked.id(), vector.get(), fetch.from(), fetch.count(), fetch.order()));
    }
  }

  private void part(Asked asked, TrainingMessage.Part part) {
    Work work = part.work();
    boolean piece = part.content().length() < part.total();
    if (piece) {
      failureDetector.piece(asked.nowNanos());
    }
    if (part.from() == 0 && scheduler instanceof ArrayScheduler steps) {
      steps.beginDelivery(asked.from(), work, asked.nowNanos());
    }
    boolean expected = leaving.contains(asked.from()) ? work.isHandover() : scheduler.isKnown(work);
    if (!expected) {
      answer(asked, new TrainingMessage.Stale());
      return;
    }
    Place place = new Place(asked.from(), work.lane());
    if (!work.isHandover() && scheduler.isDone(work) && piece) {
      // The checksum suffices to compare a large copy, which therefore needs no memory.
      if (buffers.drop(place) || part.from() == 0) {
        ShardResult copy = ShardResult.header(work.shard(), asked.from(), Loss.NONE, part.crc());
        scheduler.deliver(work, copy, asked.nowNanos());
      }
      answer(asked, new TrainingMessage.Stale());
      return;
    }
    PartBuffer.Outcome outcome = buffers.add(place, part);
    boolean lost = outcome == PartBuffer.Outcome.GAP || outcome == PartBuffer.Outcome.BROKEN;
    answer(asked, lost ? new TrainingMessage.Stale() : new TrainingMessage.Taken());
    if (outcome == PartBuffer.Outcome.BROKEN) {
      fail(
          asked.from(),
          work,
          "result came in pieces that do not fit or has a bad checksum",
          asked.nowNanos());
    } else if (outcome == PartBuffer.Outcome.WHOLE && work.isHandover()) {
      if (scheduler instanceof ArrayScheduler steps) {
        steps.handOver(asked.from(), work, buffers.take(place).gradient());
      }
    } else if (outcome == PartBuffer.Outcome.WHOLE) {
      scheduler.suspensions.delivered(asked.from());
      scheduler.deliver(work, buffers.take(place), asked.nowNanos());
      handOut(asked.nowNanos());
    }
  }

  private void fail(NodeId worker, Work work, String reason, long nowNanos) {
    if (scheduler.isWanted(worker, work)) {
      scheduler.fail(worker, work, reason, nowNanos);
      handOut(nowNanos);
    }
  }

  private void tick(long nowNanos) {
    if (scheduler instanceof ArrayScheduler steps && steps.isExchanging()) {
      failureDetector.piece(nowNanos);
    }
    List<NodeId> unreachable =
        heardNanos.keySet().stream()
            .filter(worker -> failureDetector.isLost(heardNanos.get(worker), nowNanos))
            .toList();
    if (scheduler.isOver()) {
      // Unreachable workers cannot be notified.
      told.addAll(unreachable);
    } else {
      unreachable.forEach(worker -> lose(worker, nowNanos));
      sayIfAlone(nowNanos);
      scheduler.tick(nowNanos, heardNanos.size());
      buffers.forget(work -> !work.isHandover() && !scheduler.isKnown(work));
    }
    handOut(nowNanos);
  }

  /** Reports periodically that the job has no workers. The job keeps waiting. */
  private void sayIfAlone(long nowNanos) {
    if (!heardNanos.isEmpty()) {
      aloneNanos = nowNanos;
      saidAloneNanos = nowNanos;
    } else if (nowNanos - saidAloneNanos
        >= Math.min(ALONE_NANOS, options.limits().stepTimeout().toNanos())) {
      saidAloneNanos = nowNanos;
      effects.add(new Alone(Duration.ofNanos(nowNanos - aloneNanos)));
    }
  }

  private void lose(NodeId worker, long nowNanos) {
    heardNanos.remove(worker);
    admission.remove(worker);
    supplied.remove(worker);
    leaving.remove(worker);
    scheduler.peers.remove(worker);
    scheduler.workers = heardNanos.size();
    scheduler.lanes -= lanes.getOrDefault(worker, 0);
    lanes.remove(worker);
    effects.add(new Gone(worker));
    unpark(worker, new TrainingMessage.JoinAgain());
    buffers.forget(worker);
    scheduler.lose(worker, nowNanos);
  }

  private void unpark(NodeId worker, TrainingMessage answer) {
    for (Place place : List.copyOf(parked.keySet())) {
      if (place.worker().equals(worker)) {
        effects.add(new Answer(parked.remove(place).id(), answer));
      }
    }
  }

  private void answer(Asked asked, TrainingMessage message) {
    effects.add(new Answer(asked.id(), message));
  }
}
