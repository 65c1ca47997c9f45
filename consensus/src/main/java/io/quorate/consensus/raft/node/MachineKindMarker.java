package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the data of a group from being opened with another kind of state machine, which would add
 * commands and snapshots that the right one cannot read. All methods block.
 *
 * <p>The kind is in the name of an empty file among the group's snapshots, such as {@code
 * machine-store}. Earlier releases neither write nor read it. The file is not synced: a group
 * without it gets it again once its data shows the kind.
 */
public final class MachineKindMarker {
  private static final Logger log = LoggerFactory.getLogger(MachineKindMarker.class);
  static final String PREFIX = SnapshotFiles.KIND_PREFIX;

  /** The kind of all state machines of users. */
  private static final String CUSTOM = "custom";

  private final Storage storage;
  private final LocalGroupConfig<?, ?> group;
  private final String directory;
  private final String kind;
  private boolean recorded;

  MachineKindMarker(Storage storage, LocalGroupConfig<?, ?> group) {
    this.storage = storage;
    this.group = group;
    this.directory = SnapshotFiles.directory(group.name());
    this.kind = group.machine() instanceof InternalStateMachine<?, ?> own ? own.kind() : CUSTOM;
  }

  /** The kind that this node has recorded for {@code group}, such as {@code store}. */
  public static Optional<String> recordedKind(Storage storage, String group) {
    return storage.list(SnapshotFiles.directory(group)).stream()
        .filter(name -> name.startsWith(PREFIX))
        .map(name -> name.substring(PREFIX.length()))
        .findFirst();
  }

  /** The reason why the group's state machine must not use the data; empty if none is known. */
  public Optional<String> conflict() {
    for (String name : storage.list(directory)) {
      if (name.equals(PREFIX + kind)) {
        recorded = true;
      } else if (name.startsWith(PREFIX)) {
        return Optional.of(
            "the group was created with the state machine \""
                + name.substring(PREFIX.length())
                + "\", and is now opened with \""
                + kind
                + "\"; choose another name, or call Raft.delete if the data is not needed");
      }
    }
    return Optional.empty();
  }

  /**
   * Records the kind if it is certain: the group is new here, or a built-in state machine has
   * recognised the data.
   *
   * @param command the first command of the log
   * @param restored whether the state machine has restored a snapshot
   */
  void record(Optional<RaftEntry> command, boolean hasSnapshot, boolean restored) {
    if (recorded || !belongsToKind(command, hasSnapshot, restored)) {
      return;
    }
    try {
      storage.create(directory + "/" + PREFIX + kind).close();
    } catch (StorageException e) {
      log.debug("kind of state machine not recorded group={}", group.name(), e);
    }
  }

  private boolean belongsToKind(
      Optional<RaftEntry> command, boolean hasSnapshot, boolean restored) {
    boolean empty = command.isEmpty() && !hasSnapshot;
    if (!(group.machine() instanceof InternalStateMachine<?, ?> own)) {
      // The codec of a user may accept any bytes.
      return empty;
    }
    if (!own.hasState()) {
      return false;
    }
    try {
      command.ifPresent(entry -> own.checkCommand(entry.payloadReader()));
      return !hasSnapshot || restored;
    } catch (RuntimeException e) {
      return false;
    }
  }
}
