package io.quorate.consensus.raft.node.snapshot;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.consensus.raft.node.GroupState;
import io.quorate.consensus.raft.node.Sender;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.consensus.raft.storage.SnapshotParts;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.transport.Request;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Sends the snapshots of one group to other members. The leader offers a snapshot through {@link
 * SnapshotPush}, and then answers the requests of the member's {@link SnapshotDownload}. Owned by
 * the group's loop; files are read on the blocking executor.
 */
public final class SnapshotSender {
  private final GroupState<?, ?> state;
  private final Scope scope;
  private final Executor blocking;
  private final SnapshotFiles files;
  private final SnapshotParts parts;
  private final SnapshotPush push;
  private final SnapshotAudit audit;

  /** The latest snapshot of the group; null if there is none. */
  private final Supplier<SnapshotFiles.Stored> latest;

  SnapshotSender(
      GroupState<?, ?> state,
      Sender sender,
      SnapshotFiles files,
      Supplier<SnapshotFiles.Stored> latest) {
    this.state = state;
    this.scope = state.scope();
    this.blocking = state.node().blocking();
    this.files = files;
    this.parts = new SnapshotParts(state.node().storage(), state.name());
    this.push = new SnapshotPush(scope, sender, this::readChunk, this::continues);
    this.audit = new SnapshotAudit(scope, state.name(), state.node().storage(), blocking);
    this.latest = latest;
  }

  /** Answers a request of a {@link SnapshotDownload}. */
  public void sendPart(Request request, ByteReader in) {
    String name = in.text(SnapshotDownload.MAX_NAME_BYTES, "name");
    long offset = in.varint();
    int maxBytes = in.varint(SnapshotDownload.MAX_PIECE_BYTES, "bytes");
    if (state.leads()) {
      push.pulled(request.from());
      continues(request.from());
    }
    blocking.execute(() -> {
      try {
        Optional<byte[]> chunk =
            RunFile.isName(name)
                ? parts.chunk(name, offset, maxBytes)
                : files.chunk(name, offset, maxBytes);
        ByteWriter answer = new ByteWriter(1 + maxBytes).bool(chunk.isPresent());
        chunk.ifPresent(answer::bytes);
        request.respond(answer.finish());
      } catch (RuntimeException e) {
        request.refuse(e.toString());
      }
    });
  }

  private void continues(NodeId member) {
    if (state.leads()) {
      state.step(new Input.SnapshotPulled(member, state.nowNanos()));
    }
  }

  /** Pushes a chunk. A member that needs a whole snapshot again may have found it damaged. */
  public void sendChunk(Effect.SendChunk effect) {
    if (push.isRepeated(effect)) {
      suspect(effect.id());
    }
    push.send(effect);
  }

  /** As {@link SnapshotPush#inProgress}. */
  List<SnapshotId> inProgress() {
    return push.inProgress();
  }

  /** The reason why other members cannot be sent the latest snapshot; empty if there is none. */
  public String trouble() {
    return audit.damageOf(latest.get());
  }

  private void readChunk(SnapshotId id, long offset, int length, Consumer<byte[]> next) {
    blocking.execute(() -> {
      try {
        Optional<byte[]> chunk = files.chunk(id, offset, length);
        // A missing file is normal only if a newer snapshot has replaced it.
        scope.execute(() -> chunk.ifPresentOrElse(next, () -> suspect(id)));
      } catch (RuntimeException e) {
        scope.execute(() -> state.fail("cannot read a snapshot", e));
      }
    });
  }

  /** Verifies the snapshot {@code id} if it is the latest one. */
  private void suspect(SnapshotId id) {
    SnapshotFiles.Stored stored = latest.get();
    if (stored != null && id.equals(stored.id())) {
      audit.suspect(stored);
    }
  }
}
