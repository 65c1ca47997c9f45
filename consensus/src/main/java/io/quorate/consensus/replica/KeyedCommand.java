package io.quorate.consensus.replica;

import java.util.List;

/** A command whose order matters only among the commands that write the same keys. */
public interface KeyedCommand {
  /** The keys that this command may write. */
  List<byte[]> writtenKeys();

  /** Returns whether a leader accepts this command even if it has no room for others. */
  boolean frees();
}
