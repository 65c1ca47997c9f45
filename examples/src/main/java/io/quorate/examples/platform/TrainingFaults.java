package io.quorate.examples.platform;

import io.quorate.core.NodeId;
import io.quorate.examples.training.ProgressBar;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.locks.LockSupport;

/**
 * The faults of the first job: a straggler from the beginning, a worker that is killed after a
 * third of the steps, and the master after two thirds. The workers trigger the faults, so even a
 * short job cannot finish before them. Thread-safe.
 */
final class TrainingFaults {
  private static final NodeId STRAGGLER = TrainingCluster.NODES.get(0);
  private static final NodeId VICTIM = TrainingCluster.NODES.get(1);
  private static final Duration DELAY = Duration.ofMillis(60);

  private final TrainingCluster nodes;
  private final long steps;
  private final ProgressBar bar;
  private Optional<NodeId> master = Optional.empty();
  private OptionalLong killedNanos = OptionalLong.empty();
  private double resumedAfterSeconds = Double.NaN;

  TrainingFaults(TrainingCluster nodes, long steps, ProgressBar bar) {
    this.nodes = nodes;
    this.steps = steps;
    this.bar = bar;
  }

  synchronized boolean hasMaster() {
    return master.isPresent();
  }

  /** Seconds from the death of the master to the next step of its successor; NaN until then. */
  synchronized double resumedAfterSeconds() {
    return resumedAfterSeconds;
  }

  /** Injects the faults that are due before {@code worker} computes a part of {@code step}. */
  void beforeWork(NodeId worker, long step) {
    killAt(worker, step);
    if (worker.equals(STRAGGLER)) {
      LockSupport.parkNanos(DELAY.toNanos());
    }
  }

  private synchronized void killAt(NodeId worker, long step) {
    if (master.equals(Optional.of(worker))) {
      // A node that is killed waits for its threads, so it cannot kill itself.
      return;
    }
    if (step >= steps / 3 && nodes.isUp(VICTIM)) {
      bar.event("worker " + VICTIM + " is killed");
      nodes.kill(VICTIM);
    }
    if (step >= 2 * steps / 3 && killedNanos.isEmpty()) {
      bar.event(master.orElseThrow() + ", which leads the training, is killed");
      killedNanos = OptionalLong.of(System.nanoTime());
      nodes.kill(master.orElseThrow());
    }
  }

  /** Shows the progress of the masters on {@code node}, until that node is killed. */
  TrainingListener listenerOf(NodeId node) {
    return new TrainingListener() {
      @Override
      public void onStart(TrainingMaster started, long step) {
        elected(node);
      }

      @Override
      public void onStep(StepStats stats) {
        stepped(node, stats);
      }

      @Override
      public void onJoined(NodeId worker) {
        bar.onJoined(worker);
      }

      @Override
      public void onGone(NodeId worker) {
        if (nodes.isUp(node)) {
          bar.onGone(worker);
        }
      }
    };
  }

  private synchronized void elected(NodeId node) {
    if (master.isEmpty()) {
      bar.event(node + " is elected and leads the training");
      bar.event(
          "worker "
              + STRAGGLER
              + " is a straggler: its work takes "
              + DELAY.toMillis()
              + " ms longer");
    } else {
      bar.event(node + " is elected and resumes from the newest checkpoint");
    }
    master = Optional.of(node);
  }

  private synchronized void stepped(NodeId node, StepStats stats) {
    if (nodes.isUp(node)) {
      bar.onStep(stats);
      if (killedNanos.isPresent() && Double.isNaN(resumedAfterSeconds)) {
        resumedAfterSeconds = (System.nanoTime() - killedNanos.getAsLong()) / 1e9;
      }
    }
  }
}
