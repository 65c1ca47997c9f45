package io.quorate.replication.checkpoint;

import java.io.IOException;

/**
 * A {@link CheckpointArchive} has refused a write because it has no space or its quota is used up.
 * The store then deletes old checkpoints there, and repeats the upload.
 */
public final class ArchiveFullException extends IOException {
  private static final long serialVersionUID = 1;

  /** Creates the exception with the server's error as its cause. */
  public ArchiveFullException(String message, Throwable cause) {
    super(message, cause);
  }
}
