package io.quorate.consensus.raft.admin;

import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.apply.StateImport;
import io.quorate.consensus.raft.node.GroupInspection;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.AsyncStepLoops;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Saves and restores a user's state machine through its {@code freeze} and {@code restore}. The
 * whole state is one item. Works on the leader.
 *
 * <pre>
 * int8 version 1 | int64 log time in milliseconds | the frozen state
 * </pre>
 */
record StateMachineRecovery(
    RaftNode<?, ?, ?> node, GroupInspection inspection, Environment environment)
    implements Recoverable {
  private static final int VERSION = 1;
  private static final int PIECE_BYTES = 128 << 10;

  @Override
  public CompletableFuture<Snapshot> secure(Report arguments) {
    return freeze()
        .thenCompose(frozen ->
            inspection
                .logEnd()
                .thenApply(end ->
                    Snapshot.of(
                        Report.of("index", end.index()),
                        out -> write(frozen, end.timeMillis(), out),
                        () -> {})));
  }

  private CompletableFuture<Frozen> freeze() {
    return node.read(machine -> machine.freeze(), Read.LINEARIZABLE);
  }

  private static CompletableFuture<Long> write(Frozen frozen, long timeMillis, OutputStream out) {
    try {
      out.write(new ByteWriter().int8(VERSION).int64(timeMillis).toByteArray());
      frozen.writeTo(out);
      return CompletableFuture.completedFuture(1L);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private static long readTimeMillis(InputStream in) throws IOException {
    ByteReader header = new ByteReader(in.readNBytes(1 + Long.BYTES));
    header.expectVersion(VERSION, "backup of a state machine");
    return header.int64();
  }

  @Override
  public CompletableFuture<Long> count(Report arguments) {
    return inspection.hasCommands().thenApply(used -> used ? 1L : 0L);
  }

  @Override
  public CompletableFuture<Comparison> compare(InputStream in, Report arguments) {
    return AsyncStepLoops.then(
        environment.callbackExecutor(),
        freeze(),
        present -> {
          readTimeMillis(in);
          boolean equal = GroupInspection.sum(present) == GroupInspection.sum(in::transferTo);
          return CompletableFuture.completedFuture(Comparison.ofPresent(equal));
        });
  }

  @Override
  public CompletableFuture<?> clear(Report arguments) {
    throw new RefusedException("the initial state of group " + node.group() + " is not known");
  }

  @Override
  public CompletableFuture<Long> replace(InputStream in, Report arguments) {
    Executor executor = environment.callbackExecutor();
    // Deadlines in the state refer to log time. The index of an entry is a unique id.
    return AsyncStepLoops.then(
            executor,
            CompletableFuture.completedFuture(in),
            stream -> inspection.skipTime(readTimeMillis(stream)))
        .thenCompose(id -> AsyncStepLoops.repeat(executor, 0L, number -> sendPiece(in, id, number)))
        .thenApply(done -> 1L);
  }

  private CompletableFuture<Optional<Long>> sendPiece(InputStream in, long id, long number)
      throws IOException {
    byte[] bytes = in.readNBytes(PIECE_BYTES);
    boolean last = bytes.length < PIECE_BYTES;
    return inspection
        .append(List.of(StateImport.piece(id, number, last, bytes)))
        .thenApply(index -> last ? Optional.empty() : Optional.of(number + 1));
  }
}
