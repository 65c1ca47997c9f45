package io.quorate.consensus.raft.node.snapshot;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.consensus.raft.node.GroupState;
import io.quorate.consensus.raft.node.RaftNodeResources;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.consensus.raft.storage.SnapshotParts;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.StorageException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the snapshot that a leader sends. The leader pushes the first chunk, and this node then
 * {@linkplain SnapshotDownload downloads} the rest and the files to which the snapshot refers.
 * Owned by the group's loop.
 */
final class SnapshotReceiver {
  private static final Logger log = LoggerFactory.getLogger(SnapshotReceiver.class);
  private static final long RETRY_NANOS = 1_000_000_000;

  private final GroupState<?, ?> state;
  private final RaftNodeResources node;
  private final Scope scope;
  private final String group;
  private final SnapshotFiles files;
  private final SnapshotParts parts;
  private final Consumer<SnapshotFiles.Stored> received;

  /**
   * The end of the bytes of the incoming snapshot that are written. Updated by the executor that
   * writes files.
   */
  private volatile long writtenBytes;

  /** {@code received} is called with each snapshot that is complete and durable. */
  SnapshotReceiver(GroupState<?, ?> state, Consumer<SnapshotFiles.Stored> received) {
    this.state = state;
    this.node = state.node();
    this.scope = state.scope();
    this.group = state.name();
    this.files = new SnapshotFiles(node.storage(), group);
    this.parts = new SnapshotParts(node.storage(), group);
    this.received = received;
  }

  void store(Effect.StoreChunk chunk) {
    SnapshotId id = chunk.id();
    long next = chunk.offset() + chunk.bytes().length;
    scope.then(
        scope.blocking(node.blocking(), () -> write(chunk.offset(), chunk.bytes())),
        (written, failure) -> {
          if (failure != null) {
            notStored(id, failure);
          } else if (!written) {
            continueAt(id, 0);
          } else if (next >= id.bytes()) {
            check(id);
          } else {
            downloadRest(id, next);
          }
        });
  }

  /** Blocks; returns false if the incoming snapshot has been discarded. */
  private boolean write(long offset, byte[] bytes) {
    boolean written = files.receive(offset, bytes);
    writtenBytes = written ? offset + bytes.length : 0;
    return written;
  }

  private void downloadRest(SnapshotId id, long from) {
    SnapshotDownload.Part rest =
        new SnapshotDownload.Part(SnapshotFiles.publicName(id), from, id.bytes(), this::write);
    scope.then(
        download(List.of(rest)),
        (done, failure) -> {
          if (failure == null) {
            check(id);
          } else if (failure instanceof StorageException) {
            notStored(id, failure);
          } else {
            log.debug("download of a snapshot interrupted group={}", group, failure);
            // Runs after the writes that are still queued. The next chunk resumes the download.
            onDisk(
                id, () -> writtenBytes, offset -> continueAt(id, offset < id.bytes() ? offset : 0));
          }
        });
  }

  private CompletableFuture<Void> download(List<SnapshotDownload.Part> missing) {
    return new SnapshotDownload(state, missing).run();
  }

  private void check(SnapshotId id) {
    onDisk(
        id,
        () ->
            writtenBytes == id.bytes()
                ? files.received(id)
                : Optional.<SnapshotFiles.Stored>empty(),
        intact -> intact.ifPresentOrElse(this::complete, () -> continueAt(id, 0)));
  }

  /** Publishes a snapshot if all files to which it refers are here, or else copies them first. */
  private void complete(SnapshotFiles.Stored snapshot) {
    SnapshotId id = snapshot.id();
    onDisk(
        id,
        () -> missingParts(snapshot),
        missing -> {
          if (missing.isEmpty()) {
            onDisk(id, () -> files.publish(snapshot), received);
            return;
          }
          scope.then(
              download(missing),
              (done, failure) -> {
                if (failure == null) {
                  complete(snapshot);
                } else {
                  notStored(id, failure);
                }
              });
        });
  }

  /** Blocks. */
  private List<SnapshotDownload.Part> missingParts(SnapshotFiles.Stored snapshot) {
    if (!snapshot.parts().isEmpty()
        && state.group().machine() instanceof InternalStateMachine<?, ?> own) {
      // This node's own snapshots may delete files meanwhile.
      own.received(snapshot.parts());
    }
    return parts.missing(snapshot.parts()).stream()
        .map(file ->
            new SnapshotDownload.Part(
                file.name(),
                parts.copied(file),
                file.bytes(),
                (offset, bytes) -> parts.append(file, offset, bytes)))
        .toList();
  }

  private <T> void onDisk(SnapshotId id, Callable<T> work, Consumer<T> next) {
    if (state.isStopped()) {
      return;
    }
    scope.then(
        scope.blocking(node.blocking(), work),
        (result, failure) -> {
          if (failure == null) {
            next.accept(result);
          } else if (failure instanceof StorageException) {
            notStored(id, failure);
          } else {
            state.fail("cannot store a snapshot", failure);
          }
        });
  }

  /** Requests a snapshot again, which is safe since nothing relies on it yet. */
  private void notStored(SnapshotId id, Throwable cause) {
    if (state.isStopped()) {
      return;
    }
    if (cause instanceof SnapshotDownload.GoneException) {
      log.info("snapshot replaced during its transfer, will fetch the newer one group={}", group);
    } else {
      log.warn("snapshot not stored, will retry group={}", group, cause);
    }
    scope.then(
        scope.blocking(
            node.blocking(),
            () -> {
              files.discardIncoming();
              return id;
            }),
        (discarded, failure) -> {
          if (failure != null) {
            state.fail("cannot remove an incomplete snapshot", failure);
          }
        });
    scope.later(RETRY_NANOS, () -> continueAt(id, 0));
  }

  private void continueAt(SnapshotId id, long offset) {
    state.step(new Input.ChunkStored(id, offset, scope.nowNanos()));
  }
}
