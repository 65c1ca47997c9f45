package io.quorate.consensus.replica;

import io.quorate.consensus.raft.Frozen;
import io.quorate.core.lsm.RunFile;
import java.util.List;

/**
 * A frozen state that is partly in files of its own, in the {@linkplain InternalReplica#directory
 * directory} of its group. A node that receives its snapshot gets copies of these files before it
 * restores the state.
 */
public interface FileBackedFrozenState extends Frozen {
  /**
   * Lists the files to which the written state refers, in the order of their transfer. Called after
   * {@link #writeTo}.
   */
  List<RunFile> files();

  /**
   * Returns whether the state may refer to files. Releases up to 8c4e70f cannot read such a
   * snapshot.
   */
  default boolean refersToFiles() {
    return true;
  }

  /** Returns whether some of the files are batch files of the log, which 0.4.0 does not know. */
  default boolean refersToBatchFiles() {
    return false;
  }

  /**
   * The task to run once the snapshot is durable and older ones are obsolete. The task may wait
   * behind the snapshots of other groups, so it must not refer to this state, which the memory
   * budget no longer counts by then.
   */
  Runnable cleanup();
}
