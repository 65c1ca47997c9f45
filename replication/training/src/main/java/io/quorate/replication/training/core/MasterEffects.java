package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.StepStats;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.List;

/** The actions that {@link MasterCore} asks its driver to take. */
public sealed interface MasterEffects permits MasterCore {
  /** An action that the driver must take. */
  sealed interface Effect {}

  /** An action that adds gradients, on the master or among its workers. */
  sealed interface Reduction extends Effect {}

  /** An event for the log and the job's listener. */
  sealed interface Notice extends Effect {}

  record Answer(long id, TrainingMessage message) implements Effect {}

  /** Answer with {@code count} of the entries of {@code vector}, as they are now. */
  record AnswerFloats(long id, float[] vector, int from, int count, ByteOrder order)
      implements Effect {}

  record Refuse(long id, String reason) implements Effect {}

  // Reductions run off the loop, in order. Spoiled and ReduceFailed report problems.

  /**
   * Add a result to the sum called {@code number}.
   *
   * @param exactResidual true if the residual is dense, whatever the codec
   */
  record Accumulate(long number, ShardResult result, boolean exactResidual) implements Reduction {}

  /**
   * Compute the next state from the sum called {@code number}, then report {@link
   * MasterInputs.Reduced}.
   *
   * @param shown true if a listener may still read the parameters of {@code state}
   * @param anchor true if the job may return to {@code state}
   */
  record Reduce(long number, TrainingState state, double weight, boolean shown, boolean anchor)
      implements Reduction {}

  /** Change the state by each result in turn, then report {@link MasterInputs.Reduced}. */
  record ApplyEach(long number, TrainingState state, List<ShardResult> results)
      implements Reduction {}

  /** Save the state after {@code step} steps. */
  record Save(long step, TrainingState state) implements Effect {}

  /** A checkpoint is durable. The driver emits this effect itself. */
  record Saved(long step) implements Notice {}

  record SaveFailed(long step, String reason) implements Notice {}

  record Stepped(StepStats stats) implements Notice {}

  /** The model after {@code steps} steps, which does not change any more. */
  record Modelled(long steps, float[] parameters) implements Notice {}

  /** The job has had no workers since then. */
  record Alone(Duration since) implements Notice {}

  record Joined(NodeId worker, String data) implements Notice {}

  /** The workers have other data than those of the steps before. */
  record DataReplaced(String difference) implements Notice {}

  record Gone(NodeId worker) implements Notice {}

  /** A worker cannot take part, since its data differs from that of the others. */
  record Refused(NodeId worker, String reason) implements Notice {}

  record FailedWork(NodeId worker, long step, int shard, String reason) implements Notice {}

  record Disagreement(NodeId worker, long step, int shard) implements Notice {}

  record RolledBack(long fromStep, long toStep, String reason) implements Notice {}

  record Completed(long steps, TrainingState state) implements Effect {}

  record Aborted(String reason) implements Effect {}

  /** The job is over, and all workers that can be reached have heard it. */
  record Dismissed() implements Effect {}

  /** Let the members exchange their sums, and get the total, which has the round's number. */
  record Gather(PeerMessage.Roster roster) implements Reduction {}

  /** The last {@link Gather} is obsolete. */
  record StopGather() implements Reduction {}

  /** Gradients pass through the master for {@code steps} steps, since exchanges have failed. */
  record Centralized(String reason, int steps) implements Notice {}

  /** Workers are idle, because the master's memory for results is below {@code neededBytes}. */
  record BufferLimited(long bufferBytes, long neededBytes) implements Notice {}

  /** The {@link Save} that follows satisfies all {@link MasterInputs.Checkpoint} inputs so far. */
  record Requested(long step) implements Effect {}

  /** No step has ended for {@code duration}. */
  record Stalled(Duration duration, String reason) implements Notice {}

  /** Send the roster to its members, and report each {@link MasterInputs.RosterAnswered}. */
  record GatherReplicas(ReplicaMessage.HolderRoster roster) implements Effect {}

  /** Let the members apply the total. Later effects refer to the state after that. */
  record CommitRound(PeerMessage.Round round, List<NodeId> members, double weight)
      implements Effect {}

  /** Send {@code order}, then report {@link MasterInputs.StateCopied}. */
  record CopyState(long number, PeerMessage.Member receiver, ReplicaMessage.Restore order)
      implements Effect {
    NodeId worker() {
      return receiver.id();
    }
  }

  /** The steps continue without a worker for {@code pause}. */
  record Excluded(NodeId worker, Duration pause, String reason) implements Notice {}
}
