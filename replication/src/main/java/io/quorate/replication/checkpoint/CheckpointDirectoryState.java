package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import io.quorate.core.Registration;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicReference;

/** The state that successive instances of a checkpoint store on one node share. Thread-safe. */
final class CheckpointDirectoryState {
  private final Busy backups = new Busy();

  /** The services of an instance that is closing. */
  private final AtomicReference<Registration> closing = new AtomicReference<>(() -> {});

  private record Directories(Map<String, CheckpointDirectoryState> byPath) {}

  static CheckpointDirectoryState of(Environment environment, String directory) {
    return environment
        .shared(Directories.class, () -> new Directories(new ConcurrentSkipListMap<>()))
        .byPath
        .computeIfAbsent(directory, first -> new CheckpointDirectoryState());
  }

  /** The checkpoints that backups hold. */
  Busy backups() {
    return backups;
  }

  /** Lets the next instance close {@code services} before this one has ended. */
  void closing(Registration services) {
    closing.set(services);
  }

  /** Frees the names of the instance that is closing, if any. */
  void releaseClosing() {
    closing.getAndSet(() -> {}).close();
  }
}
