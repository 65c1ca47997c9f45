package io.quorate.consensus.raft.node.snapshot;

import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.consensus.raft.storage.SnapshotParts;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageException.Problem;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks a snapshot that a member has rejected, or that cannot be sent. A leader whose own files
 * are damaged would send them again forever, so it transfers the leadership instead. Owned by the
 * group's loop.
 */
final class SnapshotAudit {
  /** Members also reject intact snapshots, for example while their disk is full. */
  private static final long PERIOD_NANOS = TimeUnit.MINUTES.toNanos(10);

  private static final Logger log = LoggerFactory.getLogger(SnapshotAudit.class);

  private final Scope scope;
  private final String group;
  private final SnapshotFiles files;
  private final SnapshotParts parts;
  private final Executor blocking;

  /** The snapshot that was checked last; null before the first check. */
  private SnapshotId checked;

  private long checkedNanos;

  /** The damage of {@link #checked}; empty if none is known. */
  private String damage = "";

  SnapshotAudit(Scope scope, String group, Storage storage, Executor blocking) {
    this.scope = scope;
    this.group = group;
    this.files = new SnapshotFiles(storage, group);
    this.parts = new SnapshotParts(storage, group);
    this.blocking = blocking;
  }

  /** Returns the known damage of the snapshot {@code latest}; empty if there is none. */
  String damageOf(SnapshotFiles.Stored latest) {
    return !damage.isEmpty() && latest.id().equals(checked) ? damage : "";
  }

  /** Reads {@code stored} and all its files, unless that was done recently. */
  void suspect(SnapshotFiles.Stored stored) {
    if (stored.id().equals(checked) && scope.nowNanos() - checkedNanos < PERIOD_NANOS) {
      return;
    }
    checked = stored.id();
    checkedNanos = scope.nowNanos();
    damage = "";
    blocking.execute(() -> {
      try {
        files.verify(stored);
        parts.check(stored.parts());
      } catch (StorageException e) {
        if (e.problem() == Problem.DAMAGED || e.problem() == Problem.MISSING) {
          // Has no effect if a newer snapshot has replaced this one.
          scope.execute(() -> damaged(stored.id(), e));
        } else {
          log.debug("snapshot not checked group={}", group, e);
        }
      }
    });
  }

  private void damaged(SnapshotId id, StorageException cause) {
    if (id.equals(checked)) {
      damage = cause.getMessage() + "; restart this node with RaftOptions.withRepair";
    }
  }
}
