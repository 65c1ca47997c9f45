package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.models.core.TrialId;
import java.util.List;
import java.util.Optional;

/** The requests between members, replicas and callers, and their answers. */
sealed interface RegistryMessage {
  /** A position in the changes of one process's copy of the catalog. */
  record Cursor(long process, long sequence) {
    static final Cursor START = new Cursor(0, 0);
  }

  /** A node and its address. */
  record Contact(NodeId node, Address address) {}

  /** The node from which to fetch the files of a {@link RegistryReplicaState.Want}. */
  record Source(long ticket, Contact holder, boolean isMember) {}

  /** A replica's address for callers. */
  record Target(String target, String zone) {}

  /**
   * Renews a replica's lease. The driver answers with {@link Orders} once it has news, or after a
   * pause.
   *
   * @param cursor absent from a member, which reads the store itself
   * @param state absent if it has not changed
   */
  record Heartbeat(long process, Optional<Cursor> cursor, Optional<RegistryReplicaState> state)
      implements RegistryMessage {}

  /**
   * The answer to a heartbeat.
   *
   * @param members the addresses of some members, in the first answer only
   */
  record Orders(Optional<Page> page, List<Source> sources, List<Address> members)
      implements RegistryMessage {}

  /** Announces an orderly stop, which is no crash. */
  record Leave(long process) implements RegistryMessage {}

  /**
   * The sums of one trial on one replica since its previous upload. Any member answers with {@link
   * Stored} once the cluster has them. Needs level 5.
   *
   * @param sender identifies the replica's sums of this trial
   * @param sequence counts the sender's uploads from 1
   * @param wallSeconds the time of the first attempt to send this upload
   */
  record Outcomes(
      String name, TrialId trial, long sender, long sequence, long wallSeconds, OutcomeTally tally)
      implements RegistryMessage {}

  /** The answer to {@link Outcomes}. */
  record Stored() implements RegistryMessage {}

  /** Asks any member whether the cluster has stored outcomes of a trial. Needs level 5. */
  record FindOutcomes(String name, TrialId trial) implements RegistryMessage {}

  /** The answer to {@link FindOutcomes}. */
  record Found(boolean exists) implements RegistryMessage {}

  /** The answer of a member that is not the driver. */
  record Redirect(NodeId driver, Optional<Address> address) implements RegistryMessage {}

  /** Asks any node for a {@link Page}. */
  record ReadCatalog(Cursor cursor) implements RegistryMessage {}

  /** The models that have changed since a cursor. */
  record Page(Cursor next, boolean isLast, List<ModelListing> listings)
      implements RegistryMessage {}

  /** Asks for the {@link ModelVersionManifest} of {@code NAME/VERSION}, as {@link Bytes}. */
  record ReadManifest(String files) implements RegistryMessage {}

  /** Asks for a chunk of the manifest's file with this index, as {@link Bytes}. */
  record ReadChunk(String files, int index, long offset) implements RegistryMessage {}

  /** The answer to a read of files. */
  record Bytes(byte[] value) implements RegistryMessage {}

  /** Asks the driver for {@link Targets} that serve a model. */
  record Resolve(String model, String zone) implements RegistryMessage {}

  /** Some replicas; {@code isComplete} is false while a new driver may not know all. */
  record Targets(boolean isComplete, List<Target> targets, List<Address> members)
      implements RegistryMessage {}
}
