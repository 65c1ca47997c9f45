package io.quorate.models.core;

import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.models.core.RegistryReplicaState.Stage;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** Decides which replicas load a candidate next, from one view of the leases. Pure. */
final class RolloutWavePlanner {
  /** The shares of the replicas after the pilot. */
  private static final double[] SHARES = {0.01, 0.1, 0.25, 0.5, 0.75};

  /** A wave does not wait for its slowest replicas. */
  private static final double QUORUM = 0.95;

  /** The replicas that must fail to load a version before the version is taken for the cause. */
  private static final int ATTEMPTS = 3;

  /** The wait for a member that has crashed as a pilot. A second one could cost the majority. */
  private static final long RESTART_NANOS = 60_000_000_000L;

  private final String name;
  private final TrialId id;
  private final VersionRollout release;
  private final ReplicaLeaseTable leases;
  private final List<ReplicaLeaseTable.Lease> replicas;
  private final List<ReplicaLeaseTable.Lease> admitted;

  RolloutWavePlanner(ModelEntry entry, ReplicaLeaseTable leases) {
    this.name = entry.name();
    this.id = entry.candidateTrial().orElseThrow();
    this.release = entry.release().orElseThrow();
    this.leases = leases;
    this.replicas = leases.running().stream().filter(lease -> lease.state.mayServe(name)).toList();
    this.admitted = replicas.stream().filter(this::isAdmitted).toList();
  }

  private boolean isAdmitted(ReplicaLeaseTable.Lease lease) {
    return release.wave().admits(lease.node, lease.process, id.version());
  }

  private RegistryReplicaState.Calls callsOf(ReplicaLeaseTable.Lease lease) {
    return modelOf(lease).calls();
  }

  private RegistryReplicaState.OfModel modelOf(ReplicaLeaseTable.Lease lease) {
    return Objects.requireNonNull(lease.state.models().get(name));
  }

  private List<ReplicaLeaseTable.Lease> at(Stage stage) {
    return admitted.stream()
        .filter(lease ->
            lease.state.trial(name, id).filter(trial -> trial.stage() == stage).isPresent())
        .toList();
  }

  private String reasonOf(ReplicaLeaseTable.Lease lease) {
    return lease.state.trial(name, id).orElseThrow().reason();
  }

  /** Returns whether the wave has the version, and so can try it. */
  boolean isLoaded() {
    return !at(Stage.LOADED).isEmpty()
        && at(Stage.LOADED).size() + at(Stage.FAILED).size() >= QUORUM * admitted.size();
  }

  /** Returns whether a replica of the wave has calls with which to try the version. */
  boolean hasCalls() {
    return !id.stable().isEmpty()
        && at(Stage.LOADED).stream()
            .anyMatch(lease -> callsOf(lease) == RegistryReplicaState.Calls.RECENT);
  }

  /**
   * Decides the present wave.
   *
   * @param isTried true if the wave has answered its calls, or has none
   * @param waitedNanos the age of the wave
   * @param driver this node, which is the last choice for a pilot
   */
  TrialDecision decide(boolean isTried, long waitedNanos, NodeId driver) {
    if (!at(Stage.INCOMPATIBLE).isEmpty()) {
      return new TrialDecision.RollBack(
          Text.excerpt(reasonOf(at(Stage.INCOMPATIBLE).get(0)), 220)
              + "; allow the change of signature if the callers are ready for it");
    }
    int loaded = at(Stage.LOADED).size();
    List<ReplicaLeaseTable.Lease> failed = at(Stage.FAILED);
    String progress = "loaded on " + loaded + " of " + replicas.size() + " replicas";
    if (!leases.isComplete()) {
      return new TrialDecision.Wait(progress);
    }
    boolean isOverdue = waitedNanos >= release.options().patience().toNanos();
    if (!failed.isEmpty()
        && 2 * failed.size() >= admitted.size()
        && (failed.size() >= ATTEMPTS || admitted.size() == replicas.size())) {
      return new TrialDecision.RollBack(
          progress + "; " + failed.get(0).node + ": " + reasonOf(failed.get(0)));
    }
    if (isOverdue && 2 * loaded <= admitted.size()) {
      return new TrialDecision.RollBack(timeoutReason(progress));
    }
    if (failed.size() == admitted.size()) {
      return nextPilot(waitedNanos, driver).orElse(new TrialDecision.Wait(progress));
    }
    // A replica whose connection has just closed may have crashed.
    boolean isCalm =
        admitted.stream().filter(lease -> lease.isConnected).count() >= QUORUM * admitted.size();
    if (!isOverdue && !(isLoaded() && isTried && isCalm)) {
      return new TrialDecision.Wait(progress);
    }
    return admitted.size() == replicas.size()
        ? new TrialDecision.Advance()
        : new TrialDecision.Widen(new RolloutWave(pilots(), nextReach()));
  }

  private String timeoutReason(String progress) {
    String time = release.options().patience().toSeconds() + " s";
    if (!replicas.isEmpty()) {
      return progress + " after " + time;
    }
    return pilots().isEmpty()
        ? ModelEntry.Event.NO_REPLICAS + time + "; start a replica, and release it again"
        : pilots().get(0).node()
            + " ended while it tried the version, and no replica ran after "
            + time;
  }

  private List<RolloutWave.Pilot> pilots() {
    return release.wave().pilots().stream()
        .filter(pilot ->
            leases
                .find(pilot.process())
                .filter(lease -> lease.fate == ReplicaLeaseTable.Fate.LEFT)
                .isEmpty())
        .toList();
  }

  /** Prefers a replica without a vote, and then one that has calls. */
  private Optional<TrialDecision> nextPilot(long waitedNanos, NodeId driver) {
    List<NodeId> former = pilots().stream().map(RolloutWave.Pilot::node).toList();
    boolean awaitsMember =
        waitedNanos < RESTART_NANOS
            && former.stream()
                .anyMatch(node ->
                    leases.isMember(node)
                        && replicas.stream().noneMatch(lease -> lease.node.equals(node)));
    List<ReplicaLeaseTable.Lease> informed =
        replicas.stream().filter(lease -> lease.state.trial(name, id).isPresent()).toList();
    if (2 * informed.size() <= replicas.size()) {
      return Optional.empty();
    }
    return informed.stream()
        .filter(lease -> lease.isConnected && !isAdmitted(lease))
        .filter(lease -> !awaitsMember || !leases.isMember(lease.node))
        .min(
            Comparator.comparing((ReplicaLeaseTable.Lease lease) -> leases.isMember(lease.node))
                .thenComparing(lease -> !former.contains(lease.node))
                .thenComparing(this::callsOf)
                .thenComparing(lease -> !modelOf(lease).serving().equals(id.stable()))
                .thenComparing(lease -> lease.node.equals(driver))
                .thenComparingDouble(lease -> RolloutWave.rank(lease.node, id.version())))
        .map(lease ->
            Stream.concat(
                    pilots().stream(), Stream.of(new RolloutWave.Pilot(lease.node, lease.process)))
                .toList())
        .map(next -> new TrialDecision.Widen(new RolloutWave(next, release.wave().reach())));
  }

  /** The reach that admits the next share, and at least one more replica. */
  private double nextReach() {
    double[] ranks =
        replicas.stream()
            .filter(lease -> !isAdmitted(lease))
            .mapToDouble(lease -> RolloutWave.rank(lease.node, id.version()))
            .sorted()
            .toArray();
    for (double share : SHARES) {
      int more = (int) Math.ceil(share * replicas.size()) - admitted.size();
      // Replicas come and go, so a share that is nearly reached is not worth a wave.
      if (more > admitted.size() / 5 && more < ranks.length) {
        return ranks[more];
      }
    }
    return 1;
  }
}
