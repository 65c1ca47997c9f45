package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.Optional;

/** The events that {@link MasterCore} handles. */
public sealed interface MasterInputs permits MasterCore {
  /** An event that the core handles. */
  sealed interface Input {}

  /** A worker's request; the answer refers to {@code id}. */
  record Asked(long id, NodeId from, TrainingMessage message, long nowNanos) implements Input {}

  record Tick(long nowNanos) implements Input {}

  /** The job resumes from a checkpoint with this description of its data, which may be empty. */
  record Resumed(String data) implements Input {}

  /** Only workers that name this run may join. */
  record Numbered(long run) implements Input {}

  /** The job is to end early, with the model that it has. */
  record Finish(long nowNanos) implements Input {}

  /** After the end: the last state is durable, or will never be. */
  record Settled(long nowNanos) implements Input {}

  /** The contents of these results are now in a sum or a state. */
  record UsedUp(List<ShardResult> results) implements Input {}

  /** A reduction is done; {@code state} is the next. */
  record Reduced(long number, TrainingState state, long nowNanos) implements Input {}

  /** A reduction found a bad result. */
  record Spoiled(long number, ShardResult result, String problem, long nowNanos) implements Input {}

  /** A reduction cannot be done, for a reason that no worker has caused. */
  record ReduceFailed(long number, String reason) implements Input {}

  /**
   * Save a checkpoint as soon as possible, and multiply the rate by {@code factor} from there on.
   */
  record Checkpoint(double factor) implements Input {}

  /** The connection to a worker has closed. The worker may come back. */
  record Disconnected(NodeId worker, long nowNanos) implements Input {}

  /** The master and all members have the sum of a {@link MasterEffects.Gather}. */
  record Gathered(long number, long nowNanos) implements Input {}

  /** The workers cannot add their gradients. */
  record GatherFailed(long number, String reason, long nowNanos) implements Input {}

  /** A member has the total of the round called {@code number}, unless it blames a node. */
  record RosterAnswered(
      long number, NodeId member, Optional<ReplicaMessage.Blame> blame, long nowNanos)
      implements Input {}

  /** A copy of the state has ended. */
  record StateCopied(MasterEffects.CopyState copy, Optional<String> failure, long nowNanos)
      implements Input {}

  /** The replica of a worker has missed a commit, or differs from the master's. */
  record Outdated(NodeId worker, long nowNanos) implements Input {}
}
