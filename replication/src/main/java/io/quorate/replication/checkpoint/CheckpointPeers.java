package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.RangeCopy;
import io.quorate.core.remote.RequestTimeouts;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.calls.KeyValueConverter;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.cluster.CheckpointLostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.IntSupplier;

/**
 * Copies checkpoints to peers and back. A copy is verified by the node that receives it before it
 * commits it, so every copy is as good as the original. Runs on the store's event loop; files are
 * touched on {@code disk} alone.
 */
final class CheckpointPeers implements Handler, AutoCloseable {
  private static final String SERVICE = "checkpoints";

  /** The speed at which a slow disk still syncs and verifies a copy. */
  private static final long VERIFIED_BYTES_PER_SECOND = 10 << 20;

  private final Environment environment;
  private final CheckpointFiles files;
  private final CheckpointOptions options;
  private final EventLoop loop;
  private final Scope scope;
  private final Executor disk;
  private final Consumer<CheckpointId> heard;
  private final IntSupplier keepLast;
  private final CheckpointHolderRoles roles;
  private final PeerChannel channel;

  /** As the options say, or as much as the transport takes. */
  private final int chunkBytes;

  /** The fetches in progress; a second copy into the same files would break them. */
  private final Map<CheckpointId, CompletableFuture<CheckpointInfo>> fetching = new TreeMap<>();

  /** The pushes in progress; a second one to the same peer would delete the first one's files. */
  private final Map<Push, CompletableFuture<Void>> pushing = new LinkedHashMap<>();

  private record Push(NodeId peer, CheckpointInfo info) {}

  /** The time of the last piece of each checkpoint that a peer has pushed lately. */
  private final Map<CheckpointId, Long> receivedNanos = new TreeMap<>();

  /** The bytes that each of {@link #fetching} has received. */
  private final Map<CheckpointId, Long> fetchedBytes = new TreeMap<>();

  /** Set once the classes that use this one exist. Empty outside a cluster. */
  private volatile Optional<DeletionRecord> deletions = Optional.empty();

  private volatile Optional<HandoffReceiver> receiver = Optional.empty();

  private volatile boolean closed;

  /**
   * The copies of one node.
   *
   * @param heard told, on the loop, of each checkpoint that a peer brings or lists: what is saved
   *     here later is newer
   */
  CheckpointPeers(
      Environment environment,
      CheckpointFiles files,
      CheckpointOptions options,
      EventLoop loop,
      Executor disk,
      Consumer<CheckpointId> heard,
      IntSupplier keepLast,
      CheckpointHolderRoles roles) {
    this.roles = roles;
    this.keepLast = keepLast;
    this.environment = environment;
    this.files = files;
    this.options = options;
    this.loop = loop;
    this.scope = new Scope(loop, environment.clock(), "the copies of checkpoints");
    this.disk = disk;
    this.heard = heard;
    this.channel = new StoreName(options.name()).open(environment, SERVICE, loop, this);
    this.chunkBytes =
        Math.min(options.chunkBytes(), channel.maxPayloadBytes() - KeyValueConverter.OVERHEAD_BYTES);
  }

  CheckpointHolderRoles roles() {
    return roles;
  }

  /** Lets these two answer their messages. No deleted checkpoint is fetched from now on. */
  void connect(Optional<DeletionRecord> record, HandoffReceiver handoffs) {
    deletions = record;
    receiver = Optional.of(handoffs);
  }

  private boolean isDeleted(CheckpointInfo info) {
    return deletions.filter(record -> record.covers(info)).isPresent();
  }

  /** The bytes that the running fetch of {@code id} has received; 0 if there is none. */
  long fetchedBytes(CheckpointId id) {
    return fetchedBytes.getOrDefault(id, 0L);
  }

  /** Copies {@code info}, which is on this node, to {@code peer}. */
  CompletableFuture<Void> push(NodeId peer, CheckpointInfo info) {
    Push push = new Push(peer, info);
    if (pushing.containsKey(push)) {
      return pushing.get(push);
    }
    CompletableFuture<Void> result = new CompletableFuture<>();
    pushing.put(push, result);
    scope.then(
        FutureCombinators.begun(() -> pushNow(peer, info)),
        (done, failure) -> {
          pushing.remove(push);
          FutureCombinators.settle(result, done, failure);
        });
    return result;
  }

  private CompletableFuture<Void> pushNow(NodeId peer, CheckpointInfo info) {
    // Both requests may make the peer read the whole checkpoint.
    long bytes = info.shards().stream().mapToLong(ShardInfo::bytes).sum();
    Duration timeout = options.copyTimeout().plusSeconds(bytes / VERIFIED_BYTES_PER_SECOND);
    return ask(peer, new CheckpointMessage.Begin(info.id()), timeout)
        .thenCompose(
            answer ->
                answer.bool()
                    ? CompletableFuture.completedFuture(null)
                    : new ShardMover(peer, info, true)
                        .run()
                        .thenCompose(done -> ask(peer, new CheckpointMessage.Commit(info), timeout))
                        .thenApply(committed -> null));
  }

  /** Copies {@code id} from {@code peer} to this node, verified and committed. */
  CompletableFuture<CheckpointInfo> fetch(NodeId peer, CheckpointId id) {
    CompletableFuture<CheckpointInfo> earlier = fetching.get(id);
    if (earlier != null) {
      return earlier.exceptionallyComposeAsync(failure -> fetch(peer, id), scope);
    }
    CompletableFuture<CheckpointInfo> result = new CompletableFuture<>();
    fetching.put(id, result);
    heard.accept(id);
    files.busy().hold(id);
    scope.then(
        roles.becomeHolder(scope).thenCompose(held -> fetchNow(peer, id)),
        (info, failure) -> {
          fetching.remove(id);
          fetchedBytes.remove(id);
          files.busy().release(id);
          FutureCombinators.settle(result, info, failure);
        });
    return result;
  }

  /** The manifest of {@code id} on {@code peer}. */
  CompletableFuture<CheckpointInfo> describe(NodeId peer, CheckpointId id) {
    return ask(peer, new CheckpointMessage.Describe(id))
        .thenApply(ManifestCodec.INSTANCE::read);
  }

  /** Deletes {@code info} on {@code peer}, even if it is pinned. */
  CompletableFuture<Void> delete(NodeId peer, CheckpointInfo info) {
    return ask(peer, new CheckpointMessage.Delete(info)).thenRun(() -> {});
  }

  /** Returns whether a fetch has failed because the copy is not as its manifest says. */
  static boolean isDamage(Throwable failure) {
    return FailureInspector.cause(failure).getCause() instanceof CorruptionException;
  }

  /** Returns whether a peer is pushing {@code id} to this node. */
  boolean isReceiving(CheckpointId id) {
    expireReceived();
    return receivedNanos.containsKey(id);
  }

  private void expireReceived() {
    long timeoutNanos = StoreCallRunner.nanosOf(options.copyTimeout());
    receivedNanos.values().removeIf(nanos -> scope.nowNanos() - nanos > timeoutNanos);
  }

  /** Pins {@code id} on {@code peer} if it is pinned here. */
  CompletableFuture<Void> copyPin(NodeId peer, CheckpointId id) {
    return onDisk(() -> files.pinOf(id))
        .thenCompose(
            holder ->
                holder.isEmpty()
                    ? CompletableFuture.completedFuture(null)
                    : ask(peer, new CheckpointMessage.Pin(id, holder.get()))
                        .thenRun(() -> {}));
  }

  /** Removes a pin on {@code peer}, unless the checkpoint has been pinned here again. */
  CompletableFuture<Void> copyUnpin(NodeId peer, CheckpointMessage.Unpin unpin) {
    return onDisk(() -> files.pinned(unpin.id()))
        .thenCompose(
            isPinned ->
                isPinned
                    ? CompletableFuture.completedFuture(null)
                    : ask(peer, unpin).thenRun(() -> {}));
  }

  private CompletableFuture<CheckpointInfo> fetchNow(NodeId peer, CheckpointId id) {
    return describe(peer, id)
        .thenApply(this::requireUndeleted)
        .thenCompose(
            info ->
                onDisk(() -> begin(id))
                    .thenCompose(there -> new ShardMover(peer, info, false).run())
                    .thenCompose(done -> onDisk(() -> commitCopy(info))));
  }

  private CheckpointInfo requireUndeleted(CheckpointInfo info) {
    if (isDeleted(info)) {
      throw new CheckpointLostException("checkpoint " + info.id() + " was deleted");
    }
    return info;
  }

  /** Which checkpoints {@code peer} has, newest first. */
  CompletableFuture<CheckpointHolderSurvey.Listed> list(NodeId peer) {
    return ask(peer, new CheckpointMessage.ListAll())
        .thenApply(CheckpointHolderSurvey.Listed::read)
        .thenApply(
            listed -> {
              listed.ids().forEach(heard);
              return listed;
            });
  }

  /**
   * Asks whether no application has ever opened the store on {@code peer}. Fails if the peer does
   * not answer.
   */
  CompletableFuture<Boolean> isSpare(NodeId peer) {
    return ask(peer, new CheckpointMessage.IsSpare())
        .thenApply(ByteReader::bool);
  }

  /** Sends {@code message} to {@code peer}; completes with whether it was carried out. */
  CompletableFuture<Boolean> tell(NodeId peer, CheckpointMessage message) {
    return ask(peer, message).handle((done, failure) -> failure == null);
  }

  @Override
  public void onRequest(Request request) {
    CheckpointMessage message;
    try {
      message = CheckpointMessage.CODEC.decode(request.payload());
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    if (message instanceof CheckpointMessage.IsSpare) {
      // A slow disk must not delay this answer.
      request.respond(new ByteWriter().bool(roles.isSpare()).toByteArray());
      return;
    } else if (message instanceof CheckpointMessage.Keep keep) {
      NodeId from = request.from();
      answer(request, receiver.map(its -> its.answer(from, keep)).orElseGet(this::opening));
      return;
    } else if (message instanceof CheckpointMessage.Deletions asked) {
      answer(request, deletions.map(its -> its.answer(asked)).orElseGet(this::opening));
      return;
    } else if (message instanceof CheckpointMessage.Learn learn) {
      answer(request, deletions.map(its -> its.answer(learn)).orElseGet(this::opening));
      return;
    }
    CompletableFuture<?> turn = CompletableFuture.completedFuture(null);
    if (message instanceof CheckpointMessage.Begin begin) {
      heard.accept(begin.id());
      expireReceived();
      receivedNanos.put(begin.id(), scope.nowNanos());
      if (fetching.containsKey(begin.id())) {
        turn = fetching.get(begin.id()).handle((fetched, failure) -> null);
      }
      turn = turn.thenCompose(free -> roles.becomeHolder(scope));
    } else if (message instanceof CheckpointMessage.Batch batch) {
      batch.parts().forEach(this::noteChunk);
    } else if (message instanceof CheckpointMessage.Delete delete
        && files.busy().holds(delete.info().id())
        && deletions.isPresent()) {
      turn = deletions.get().read();
    }
    noteChunk(message);
    Set<CheckpointId> inUse = files.busy().all();
    answer(request, turn.thenCompose(free -> onDisk(() -> serve(message, inUse))));
  }

  private void noteChunk(CheckpointMessage message) {
    if (message instanceof CheckpointMessage.Chunk chunk) {
      receivedNanos.put(chunk.id(), scope.nowNanos());
    }
  }

  private CompletableFuture<byte[]> opening() {
    return CompletableFuture.failedFuture(new RefusedException("the store is opening"));
  }

  private static void answer(Request request, CompletableFuture<byte[]> result) {
    result.whenComplete(
        (answer, failure) -> {
          if (failure == null) {
            request.respond(answer);
          } else {
            request.refuse(String.valueOf(FailureInspector.cause(failure).getMessage()));
          }
        });
  }

  private byte[] serve(CheckpointMessage message, Set<CheckpointId> inUse) {
    ByteWriter out = new ByteWriter();
    if (message instanceof CheckpointMessage.ListAll) {
      files.listed().write(out);
    } else if (message instanceof CheckpointMessage.Begin begin) {
      out.bool(begin(begin.id()));
    } else if (message instanceof CheckpointMessage.Chunk chunk) {
      refuseIfCommitted(chunk.id());
      files.writeChunk(chunk.id(), chunk.shard(), chunk.offset(), chunk.bytes());
    } else if (message instanceof CheckpointMessage.Batch batch) {
      batch.parts().forEach(part -> out.bytes(serve(part, inUse)));
    } else if (message instanceof CheckpointMessage.Commit commit) {
      commitCopy(commit.info());
    } else if (message instanceof CheckpointMessage.Describe describe) {
      ManifestCodec.INSTANCE.write(out, files.info(describe.id()));
    } else if (message instanceof CheckpointMessage.Fetch fetch) {
      out.bytes(files.read(fetch.id(), fetch.shard(), fetch.offset(), fetch.maxBytes()));
    } else if (message instanceof CheckpointMessage.Pin pin) {
      files.info(pin.id());
      files.pin(pin.id(), pin.holder());
    } else if (message instanceof CheckpointMessage.Unpin unpin) {
      if (unpin.holder().isEmpty() ? files.pinned(unpin.id()) : files.isPinnedBy(unpin.id(), unpin.holder())) {
        files.unpin(unpin.id());
      }
    } else if (message instanceof CheckpointMessage.Collect) {
      new Retention(files, keepLast.getAsInt()).collect(inUse);
    } else if (message instanceof CheckpointMessage.Delete delete) {
      CheckpointId id = delete.info().id();
      // A copy with a tombstone is removed once its backup or reader has ended.
      boolean isPostponed = inUse.contains(id) && isDeleted(delete.info());
      if (!isPostponed && files.isCommitted(id) && files.info(id).equals(delete.info())) {
        files.delete(id);
      }
    } else {
      throw new AssertionError("unhandled message " + message);
    }
    return out.toByteArray();
  }

  /** Makes room for a copy; true if there is a good one already. */
  private boolean begin(CheckpointId id) {
    if (files.isCommitted(id)) {
      CheckpointVerdict verdict = files.judge(id);
      if (verdict.isGood()) {
        return true;
      }
      if (!verdict.isReplaceable()) {
        throw new StorageException(
            "checkpoint " + id + " exists but is unreadable, and was kept: " + verdict.problem());
      }
    }
    files.delete(id);
    files.prepare(id);
    return false;
  }

  private CheckpointInfo commitCopy(CheckpointInfo info) {
    if (!files.isCommitted(info.id())) {
      for (ShardInfo shard : info.shards()) {
        if (shard.bytes() == 0) {
          files.writeChunk(info.id(), shard.name(), 0, new byte[0]);
        }
        files.forceShard(info.id(), shard.name());
      }
      files.verifyShards(info);
      files.commit(info);
    }
    return info;
  }

  private void refuseIfCommitted(CheckpointId id) {
    if (files.isCommitted(id)) {
      throw new StorageException("checkpoint " + id + " is complete and cannot be changed");
    }
  }

  /** Reads, sends and writes the pieces of one checkpoint's shards. */
  private final class ShardMover implements RangeCopy.Mover {
    private final NodeId peer;
    private final CheckpointId id;
    private final JoinedShardLayout layout;
    private final boolean outward;
    private final RequestTimeouts timeouts =
        new RequestTimeouts(environment.clock(), options.copyTimeout());

    ShardMover(NodeId peer, CheckpointInfo info, boolean outward) {
      this.peer = peer;
      this.id = info.id();
      this.layout = new JoinedShardLayout(info);
      this.outward = outward;
    }

    CompletableFuture<Void> run() {
      boolean batches =
          channel.maxPayloadBytes() - chunkBytes >= CheckpointMessage.Batch.MAX_OVERHEAD_BYTES;
      return RangeCopy.ofFiles(environment, scope, peer, () -> channel.isCrowded(peer))
          .run(layout.ranges(batches ? CheckpointMessage.Batch.MAX_PARTS : 1), this);
    }

    @Override
    public int pieceBytes(int suggestedBytes) {
      return Math.min(chunkBytes, suggestedBytes);
    }

    @Override
    public CompletableFuture<byte[]> read(RangeCopy.Piece piece) {
      return outward
          ? onDisk(() -> readSlices(piece))
          : CompletableFuture.completedFuture(new byte[0]);
    }

    private byte[] readSlices(RangeCopy.Piece piece) {
      ByteWriter joined = new ByteWriter();
      for (JoinedShardLayout.Slice slice : layout.slicesOf(piece)) {
        byte[] bytes = files.read(id, slice.shard(), slice.offset(), slice.bytes());
        if (slice.bytes() == piece.bytes()) {
          return bytes;
        }
        joined.bytes(bytes);
      }
      return joined.finish();
    }

    @Override
    public CompletableFuture<byte[]> request(RangeCopy.Piece piece, byte[] read) {
      List<CheckpointMessage> parts = new ArrayList<>();
      for (JoinedShardLayout.Slice slice : layout.slicesOf(piece)) {
        parts.add(
            outward
                ? new CheckpointMessage.Chunk(id, slice.shard(), slice.offset(), slice.of(read))
                : new CheckpointMessage.Fetch(id, slice.shard(), slice.offset(), slice.bytes()));
      }
      byte[] payload =
          CheckpointMessage.CODEC.encode(
              parts.size() == 1 ? parts.get(0) : new CheckpointMessage.Batch(parts));
      return timeouts.ask(peer, timeout -> channel.requestAdmitted(peer, payload, timeout));
    }

    @Override
    public CompletableFuture<Void> write(RangeCopy.Piece piece, byte[] received) {
      if (outward) {
        return CompletableFuture.completedFuture(null);
      }
      fetchedBytes.merge(id, (long) received.length, Long::sum);
      return onDisk(
          () -> {
            for (JoinedShardLayout.Slice slice : layout.slicesOf(piece)) {
              files.writeChunk(id, slice.shard(), slice.offset(), slice.of(received));
            }
            return null;
          });
    }

    /** A new copy would begin at the first byte, so a broken connection gets time to return. */
    @Override
    public boolean resumes(RangeCopy.Gap gap) {
      return !closed && gap.isTransient(StoreCallRunner.nanosOf(options.copyTimeout()));
    }
  }

  CompletableFuture<ByteReader> ask(NodeId peer, CheckpointMessage message) {
    return ask(peer, message, options.copyTimeout());
  }

  CompletableFuture<ByteReader> ask(NodeId peer, CheckpointMessage message, Duration timeout) {
    return channel
        .request(peer, CheckpointMessage.CODEC.encode(message), timeout)
        .thenApply(ByteReader::new);
  }

  /** Runs {@code work} on the thread of the directory; completes on the loop. */
  <T> CompletableFuture<T> onDisk(Callable<T> work) {
    return scope
        .blocking(disk, work)
        .exceptionally(
            failure -> {
              throw new RefusedException(String.valueOf(failure.getMessage()), failure);
            });
  }

  @Override
  public void close() {
    closed = true;
    channel.close();
  }
}
