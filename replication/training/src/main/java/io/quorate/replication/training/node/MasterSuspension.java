package io.quorate.replication.training.node;

import io.quorate.replication.training.core.MasterCore;
import java.util.concurrent.CompletableFuture;

/**
 * Stops a master at a checkpoint without ending its job, so that a successor repeats no step. The
 * core finishes early, but its end is neither reported nor announced to the workers. Owned by the
 * master's loop.
 */
final class MasterSuspension {
  private final StateSaver saver;
  private final Runnable finish;
  private final CompletableFuture<Void> done = new CompletableFuture<>();
  private int workers;
  private boolean begun;
  private boolean stopped;

  /** {@code finish} lets the core finish early. */
  MasterSuspension(StateSaver saver, Runnable finish) {
    this.saver = saver;
    this.finish = finish;
  }

  boolean hasBegun() {
    return begun;
  }

  /**
   * Completes when no further state can be saved.
   *
   * @param request makes the core finish, or save a checkpoint, at which it then finishes
   */
  CompletableFuture<Void> begin(Runnable request) {
    begun = true;
    request.run();
    check();
    return done;
  }

  /** Follows the core, after the driver has performed {@code effect}. */
  void observe(MasterCore.Effect effect) {
    switch (effect) {
      case MasterCore.Joined _ -> workers++;
      case MasterCore.Gone _ -> workers--;
      case MasterCore.Requested _ when begun -> finish.run();
      case MasterCore.Completed _, MasterCore.Aborted _ -> stopped = true;
      case MasterCore.Notice _,
          MasterCore.Reduction _,
          MasterCore.Answer _,
          MasterCore.AnswerFloats _,
          MasterCore.Refuse _,
          MasterCore.Requested _,
          MasterCore.Save _,
          MasterCore.Dismissed _,
          MasterCore.GatherReplicas _,
          MasterCore.CommitRound _,
          MasterCore.CopyState _ -> {}
    }
  }

  /** Call this after each input of the core. */
  void check() {
    if (begun && (stopped || workers == 0) && !saver.isBusy()) {
      done.complete(null);
    }
  }
}
