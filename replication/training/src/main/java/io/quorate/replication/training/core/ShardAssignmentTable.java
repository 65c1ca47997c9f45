package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * The assignment of workers to the shards of the current step: each shard is open, in progress or
 * done. An idle worker gets its own shard if it has one, or else any unassigned shard, or else a
 * speculative copy of a straggler's shard.
 */
final class ShardAssignmentTable {
  /** The further delay, in median durations, after which work is copied before the quantile. */
  private static final int HUNG_MEDIANS = 5;

  /**
   * Work that was assigned.
   *
   * @param slow the straggler whose work this is a copy of, if any
   */
  record Assigned(Work work, Optional<NodeId> slow) {}

  /** One computation under way, which counts as begun once its worker has had time to fetch. */
  private record Attempt(NodeId worker, Work work, long assignedNanos, long beganNanos)
      implements Stragglers.UnderWay {}

  private static final class Shard {
    final List<Attempt> attempts = new ArrayList<>();
    Optional<NodeId> owner = Optional.empty();
    boolean done;
    int crc;
    int begun;

    /** The result, while it waits for its turn at the reducer. */
    ShardResult early;

    /** True if only {@link #owner} may begin this shard before {@link #reservedNanos}. */
    boolean reserved;
  }

  /** The board's decision about a result. */
  enum Verdict {
    COUNTS,
    WASTED,
    DISAGREES
  }

  private final TrainingOptions options;
  private final boolean sticky;
  private final Shard[] shards;
  private final long[] durations;
  private int done;

  /** All shards before this one have gone to the reducer. */
  private int reduced;

  /** The number of {@link #durations} that are known, of this step or an earlier one. */
  private int measured;

  /** Only shards before this one get work, since their results must wait in memory. */
  private int limit = Integer.MAX_VALUE;

  private long reservedNanos;

  /** True if the owners have consecutive shards, so that helpers begin with the last ones. */
  private boolean divided;

  /** The duration of the last exchange; 0 if the master adds the results of this step. */
  private long exchangeNanos;

  ShardAssignmentTable(TrainingOptions options) {
    this.options = options;
    this.sticky = options.codec().isStateful();
    this.shards = new Shard[options.shards()];
    Arrays.setAll(shards, i -> new Shard());
    this.durations = new long[shards.length];
  }

  /** Begins another step; shards stay with their owners. */
  void nextStep() {
    reopenAll();
    Arrays.stream(shards).forEach(shard -> shard.begun = 0);
  }

  /** Discards all results and attempts. */
  void reopenAll() {
    for (Shard shard : shards) {
      shard.attempts.clear();
      shard.done = false;
      shard.early = null;
      shard.reserved = false;
    }
    done = 0;
    reduced = 0;
    divided = false;
    exchangeNanos = 0;
  }

  /**
   * Gives consecutive shards to each of {@code workers}. Those among {@code replicas} have the time
   * of one shard to begin, since a worker without a result would miss the step.
   */
  void divide(List<NodeId> workers, Set<NodeId> replicas, long exchangeNanos, long nowNanos) {
    divided = true;
    reservedNanos = nowNanos + (measured == 0 ? 0 : Stragglers.median(durations, measured));
    this.exchangeNanos = exchangeNanos;
    for (int i = 0; i < shards.length; i++) {
      shards[i].owner = Optional.of(workers.get(i * workers.size() / shards.length));
      shards[i].reserved =
          replicas.contains(shards[i].owner.get())
              && (i == 0 || !shards[i].owner.equals(shards[i - 1].owner));
    }
  }

  /** Postpones the copies of the work that {@code worker} has now. */
  void postponeCopies(NodeId worker, long nanos) {
    for (Shard shard : shards) {
      shard.attempts.replaceAll(a ->
          a.worker().equals(worker)
              ? new Attempt(worker, a.work(), a.assignedNanos(), a.beganNanos() + nanos)
              : a);
    }
  }

  /** From now on any worker may take any shard. */
  void disown() {
    for (Shard shard : shards) {
      shard.owner = Optional.empty();
    }
  }

  /** Lets work begin on at most {@code results} shards that have not gone to the reducer. */
  void limit(long results) {
    limit = (int) Math.min(Integer.MAX_VALUE, reduced + results);
  }

  boolean isDone(int shard) {
    return shards[shard].done;
  }

  /** The shards that {@code worker} owns. */
  List<Integer> shardsOf(NodeId worker) {
    return IntStream.range(0, shards.length)
        .filter(shard -> shards[shard].owner.filter(worker::equals).isPresent())
        .boxed()
        .toList();
  }

  /** From now on any worker may take {@code shard}. */
  void release(int shard) {
    shards[shard].owner = Optional.empty();
  }

  /** The workers that have delivered the results, by shard. All results must be waiting. */
  List<NodeId> holders() {
    return Arrays.stream(shards).map(shard -> shard.early.worker()).toList();
  }

  /** Returns whether {@code worker} has one of the waiting results. */
  boolean isHolder(NodeId worker) {
    return Arrays.stream(shards).anyMatch(shard -> isHolder(worker, shard));
  }

  private static boolean isHolder(NodeId worker, Shard shard) {
    return shard.early != null && shard.early.worker().equals(worker);
  }

  /** Discards the waiting results of {@code worker}, so that their shards are computed again. */
  void reopen(NodeId worker) {
    for (Shard shard : shards) {
      if (isHolder(worker, shard)) {
        shard.early = null;
        shard.done = false;
        done--;
      }
    }
  }

  /** Ends the attempts of {@code worker}, which keeps its shards. */
  void interrupt(NodeId worker) {
    for (Shard shard : shards) {
      shard.attempts.removeIf(attempt -> attempt.worker().equals(worker));
    }
  }

  int done() {
    return done;
  }

  /**
   * Takes out the results that are next in the order of shards.
   *
   * @param all whether nothing more will come, so that gaps do not matter
   */
  List<ShardResult> inOrder(boolean all) {
    List<ShardResult> results = new ArrayList<>();
    while (reduced < shards.length && (all || shards[reduced].done)) {
      Shard shard = shards[reduced++];
      if (shard.early != null) {
        results.add(shard.early);
        shard.early = null;
      }
    }
    return results;
  }

  /** Assigns work to {@code worker}, and marks the work as in progress. */
  Optional<Assigned> assign(
      NodeId worker, int lane, long term, long step, int fairShare, long nowNanos) {
    Optional<Integer> chosen = choose(worker, fairShare, nowNanos);
    return chosen.map(index -> {
      Shard shard = shards[index];
      Optional<NodeId> slow = shard.attempts.stream().map(Attempt::worker).findFirst();
      Work work = new Work(term, step, index, shard.begun++, lane);
      shard.owner = Optional.of(worker);
      shard.attempts.add(new Attempt(worker, work, nowNanos, nowNanos));
      return new Assigned(work, slow);
    });
  }

  private Optional<Integer> choose(NodeId worker, int fairShare, long nowNanos) {
    Optional<Integer> free = Optional.empty();
    int owned = 0;
    for (int i = 0; i < shards.length; i++) {
      Shard shard = shards[i];
      boolean mine = shard.owner.isPresent() && shard.owner.get().equals(worker);
      owned += mine ? 1 : 0;
      if (shard.done || !shard.attempts.isEmpty() || i >= limit) {
        continue;
      }
      if (mine) {
        return Optional.of(i);
      }
      boolean reserved = sticky || (shard.reserved && nowNanos - reservedNanos < 0);
      if ((free.isEmpty() || divided) && (!reserved || shard.owner.isEmpty())) {
        free = Optional.of(i);
      }
    }
    if (sticky) {
      // A residual is bound to its worker: take no more than a fair share of them.
      return owned < fairShare ? free : Optional.empty();
    }
    return free.isPresent() ? free : suspiciouslySlow(worker, nowNanos);
  }

  private Optional<Integer> suspiciouslySlow(NodeId worker, long nowNanos) {
    if (measured == 0) {
      return Optional.empty();
    }
    // At the limit, the first missing shard holds up all others, however few are done.
    boolean blocked = limit < shards.length;
    boolean early = done < options.speculation().quantile() * shards.length || done == 0;
    int known = blocked || early ? measured : done;
    long medianNanos = Stragglers.median(durations, known);
    // An overtaken replica must fetch the state, which costs more than a short shard's delay.
    long graceNanos = Math.max(0, exchangeNanos - 2 * medianNanos);
    if (early && !blocked) {
      // A step of few shards never reaches the quantile while one of them hangs.
      graceNanos += HUNG_MEDIANS * medianNanos + options.limits().workerTimeout().toNanos();
    }
    return Stragglers.find(
        blocked ? Math.min(reduced + 1, limit) : shards.length,
        i -> shards[i].attempts,
        worker,
        options.speculation().multiple(),
        durations,
        known,
        nowNanos - graceNanos);
  }

  /** Returns whether {@code work} is still wanted from {@code worker}. */
  boolean isWanted(NodeId worker, Work work) {
    return work.shard() < shards.length
        && !shards[work.shard()].done
        && shards[work.shard()].attempts.stream()
            .anyMatch(a -> a.worker().equals(worker) && a.work().equals(work));
  }

  /** Returns whether a result of {@code work} can be judged: it is of a shard of this step. */
  boolean isKnown(Work work) {
    return work.shard() < shards.length && shards[work.shard()].begun > work.attempt();
  }

  Verdict deliver(Work work, ShardResult result, long nowNanos) {
    Shard shard = shards[work.shard()];
    if (shard.done) {
      return shard.crc == result.crc() ? Verdict.WASTED : Verdict.DISAGREES;
    }
    shard.done = true;
    shard.crc = result.crc();
    shard.early = result;
    durations[done++] = nanosOf(work, nowNanos);
    measured = Math.max(measured, done);
    shard.attempts.clear();
    return Verdict.COUNTS;
  }

  /** The time since {@code work} was assigned; 0 if its worker was lost in between. */
  private long nanosOf(Work work, long nowNanos) {
    return shards[work.shard()].attempts.stream()
        .filter(attempt -> attempt.work().equals(work))
        .findFirst()
        .map(attempt -> nowNanos - attempt.assignedNanos())
        .orElse(0L);
  }

  /** {@code worker} cannot do {@code work}. */
  void fail(NodeId worker, Work work) {
    Shard shard = shards[work.shard()];
    shard.attempts.removeIf(a -> a.worker().equals(worker) && a.work().equals(work));
    shard.owner = Optional.empty();
  }

  /** Releases the attempts and shards of a lost worker. */
  void abandon(NodeId worker) {
    interrupt(worker);
    shardsOf(worker).forEach(this::release);
  }

  /** The same worker asks again for its lane's work: the former answer must have been lost. */
  void forgetLane(NodeId worker, int lane) {
    for (Shard shard : shards) {
      shard.attempts.removeIf(a -> a.worker().equals(worker) && a.work().lane() == lane);
    }
  }

  /** Describes the shards and workers that hold up the step, as readable text. */
  String culprits() {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < shards.length; i++) {
      if (!shards[i].done) {
        text.append(text.length() == 0 ? "" : ", ").append("shard ").append(i);
        if (shards[i].attempts.isEmpty()) {
          text.append(" (no worker)");
        } else {
          shards[i].attempts.forEach(attempt -> text.append(" of ").append(attempt.worker()));
        }
      }
      if (text.length() > 400) {
        return text.append(", ...").toString();
      }
    }
    return text.toString();
  }
}
