package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.codec.BFloat16Codec;
import io.quorate.replication.training.codec.DenseCodec;
import io.quorate.replication.training.codec.HalfCodec;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Tracks the workers that can take part in an all-reduce. */
public final class AllReduceMembership {
  /** Smaller models gain less than the additional round trips cost. */
  private static final int MIN_PARAMETERS = 1 << 18;

  /** The workers that have sent an offer. */
  private final TreeMap<NodeId, PeerMessage.Offer> offers = new TreeMap<>();

  /** The workers that have asked for work since their connection last closed. */
  private final Set<NodeId> active = new TreeSet<>();

  /** Returns whether the workers of such a job may be replicas that exchange their sums. */
  public static boolean isPossible(TrainingOptions options, int parameters) {
    GradientCodec codec = options.codec();
    return parameters >= MIN_PARAMETERS
        && options.sync().isLockStep()
        && !(options.sync() instanceof SyncPolicy.BackupWorkers)
        && (codec instanceof DenseCodec
            || codec instanceof HalfCodec
            || codec instanceof BFloat16Codec);
  }

  void offer(NodeId worker, PeerMessage.Offer offer) {
    offers.put(worker, offer);
  }

  void remove(NodeId worker) {
    offers.remove(worker);
    active.remove(worker);
  }

  /** The workers that ask for work; the caller may change the set. */
  Set<NodeId> active() {
    return active;
  }

  /** Returns whether {@code worker} understands {@link PeerMessage}. */
  boolean contains(NodeId worker) {
    return offers.containsKey(worker);
  }

  /** Returns whether all of {@code workers} understand {@link PeerMessage}. */
  boolean areAll(int workers) {
    return offers.size() >= workers;
  }

  boolean replicates(NodeId worker) {
    return contains(worker) && offers.get(worker).replicates();
  }

  PeerMessage.Member member(NodeId worker) {
    return new PeerMessage.Member(worker, offers.get(worker).address());
  }
}
