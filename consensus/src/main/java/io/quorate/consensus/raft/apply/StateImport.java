package io.quorate.consensus.raft.apply;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileSystemException;
import java.util.Optional;

/**
 * Replaces the state of a user's machine by a backup, which arrives in entries of the kind {@link
 * RaftEntry#IMPORT}. Each replica collects the pieces in a file, and restores them at the last one.
 * No snapshot is taken in between, so a replay always begins before the first piece.
 *
 * <pre>
 * int8 version 1 | int64 id of the import | varint number of the piece | bool last | bytes
 * </pre>
 */
public final class StateImport {
  private static final int VERSION = 1;
  private static final int BUFFER_BYTES = 1 << 20;

  /** The log time without a piece after which an import is abandoned. */
  private static final long IDLE_MILLIS = 300_000;

  private final StateMachine<?, ?> machine;
  private final SpoolFile archived;
  private final SpoolFile former;

  /** The number of pieces in {@link #archived}. */
  private long pieces;

  private long id;
  private long deadlineMillis;

  /** The paths of the temporary files begin with {@code prefix}. */
  public StateImport(StateMachine<?, ?> machine, Storage storage, String prefix) {
    this.archived = new SpoolFile(storage, prefix + "archived.tmp");
    this.former = new SpoolFile(storage, prefix + "former.tmp");
    this.machine = machine;
  }

  /** The proposal with one piece; numbers begin at 0. */
  public static Proposal piece(long id, long number, boolean last, byte[] bytes) {
    ByteWriter out = new ByteWriter().int8(VERSION).int64(id).varint(number).bool(last);
    return new Proposal(RaftEntry.IMPORT, 0, 0, 0, out.bytes(bytes).toByteArray());
  }

  boolean isInProgress() {
    return pieces > 0;
  }

  /** Ends the import in progress, if any, and deletes its files. */
  void discard() {
    if (isInProgress()) {
      pieces = 0;
      archived.clear();
      former.clear();
    }
  }

  void timePassed(long timeMillis) {
    if (isInProgress() && timeMillis > deadlineMillis) {
      discard();
    }
  }

  /** Takes one piece; returns the reason if the import has ended without an effect. */
  Optional<String> take(ByteReader in, Applied at) {
    in.expectVersion(VERSION, "imported state");
    long of = in.int64();
    long number = in.varint();
    boolean last = in.bool();
    if (number == 0) {
      discard();
      id = of;
    } else if (of != id || number != pieces) {
      return Optional.of("the restore has stalled for too long, or another one has begun");
    }
    pieces++;
    archived.write(in.array(), in.position(), in.remaining());
    deadlineMillis = at.timeMillis() + IDLE_MILLIS;
    if (!last) {
      return Optional.empty();
    }
    try {
      Optional<String> refusal = replace();
      machine.restored(at);
      return refusal;
    } catch (IOException e) {
      throw new StateMachineInvoker.Accident(e);
    } finally {
      discard();
    }
  }

  /** A backup that the machine cannot read would otherwise stop all replicas at every start. */
  private Optional<String> replace() throws IOException {
    try (OutputStream out = new BufferedOutputStream(former, BUFFER_BYTES)) {
      machine.freeze().writeTo(out);
    }
    try {
      archived.readInto(machine::restore);
      return Optional.empty();
    } catch (StorageException | FileSystemException e) {
      throw new StateMachineInvoker.Accident(e);
    } catch (IOException | RuntimeException e) {
      former.readInto(machine::restore);
      return Optional.of("the state machine cannot read the backup, and keeps its state: " + e);
    }
  }
}
