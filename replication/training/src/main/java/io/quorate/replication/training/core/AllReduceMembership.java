package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.codec.DenseCodec;
import io.quorate.replication.training.codec.HalfCodec;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Tracks the workers that can take part in an all-reduce. */
final class AllReduceMembership {
  /** Smaller models and fewer workers gain less than the additional round trips cost. */
  private static final int MIN_PARAMETERS = 1 << 18;

  private static final int MIN_WORKERS = 3;

  /** A worker holds the gradients of its shards until the step ends. */
  private static final int MAX_SHARDS_OF_A_WORKER = 8;

  private final MasterSettings settings;
  private final boolean possible;

  /** The workers that have sent an offer. */
  private final TreeMap<NodeId, String> addresses = new TreeMap<>();

  /** The workers that have not been heard since their connection closed. */
  private final Set<NodeId> disconnected = new TreeSet<>();

  /** The newest roster; outdated if {@link #changed}. */
  private PeerMessage.Roster roster;

  private boolean changed = true;

  AllReduceMembership(MasterSettings settings, int parameters) {
    TrainingOptions options = settings.options();
    this.settings = settings;
    this.roster = new PeerMessage.Roster(settings.term(), 0, List.of());
    this.possible =
        settings.amongWorkers()
            && parameters >= MIN_PARAMETERS
            && (options.sync() instanceof SyncPolicy.FullSync
                || options.sync() instanceof SyncPolicy.LocalSgd)
            && (options.codec() instanceof DenseCodec || options.codec() instanceof HalfCodec);
  }

  void offer(NodeId worker, String address) {
    changed |= !address.equals(addresses.put(worker, address));
  }

  void remove(NodeId worker) {
    changed |= addresses.remove(worker) != null;
    disconnected.remove(worker);
  }

  void disconnect(NodeId worker) {
    changed |= addresses.containsKey(worker) && disconnected.add(worker);
  }

  void hear(NodeId worker) {
    changed |= disconnected.remove(worker);
  }

  /** Returns whether {@code worker} understands {@link PeerMessage}. */
  boolean contains(NodeId worker) {
    return addresses.containsKey(worker);
  }

  /** Returns whether all of {@code workers} understand {@link PeerMessage}. */
  boolean areAll(int workers) {
    return addresses.size() >= workers;
  }

  /** Returns whether the job and the number of workers allow a reduction among them. */
  boolean suffice() {
    int members = addresses.size() - disconnected.size();
    return possible
        && members >= MIN_WORKERS
        && settings.options().shards() <= MAX_SHARDS_OF_A_WORKER * members;
  }

  PeerMessage.Roster roster() {
    if (changed) {
      List<PeerMessage.Member> members =
          addresses.entrySet().stream()
              .filter(entry -> !disconnected.contains(entry.getKey()))
              .map(entry -> new PeerMessage.Member(entry.getKey(), entry.getValue()))
              .toList();
      roster = new PeerMessage.Roster(settings.term(), roster.number() + 1, members);
      changed = false;
    }
    return roster;
  }

  Optional<PeerMessage.Roster> find(int number) {
    return Optional.of(roster).filter(newest -> newest.number() == number);
  }
}
