package io.quorate.consensus.raft.apply;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.raft.core.Entry;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.StorageException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.file.FileSystemException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Replaces the state of a user's machine by a backup, which arrives in entries of the kind {@link
 * Entry#IMPORT}. Each replica collects the pieces, and restores them at the last one. No snapshot
 * is taken in between, so a replay always begins before the first piece.
 *
 * <pre>
 * int8 version 1 | int64 id of the import | varint number of the piece | bool last | bytes
 * </pre>
 */
public final class StateImport {
  private static final int VERSION = 1;

  /** The log time without a piece after which an import is abandoned. */
  private static final long IDLE_MILLIS = 300_000;

  private final StateMachine<?, ?> machine;
  private final List<InputStream> pieces = new ArrayList<>();
  private long id;
  private long deadlineMillis;

  StateImport(StateMachine<?, ?> machine) {
    this.machine = machine;
  }

  /** The proposal with one piece; numbers begin at 0. */
  public static Proposal piece(long id, long number, boolean last, byte[] bytes) {
    ByteWriter out = new ByteWriter().int8(VERSION).int64(id).varint(number).bool(last);
    return new Proposal(Entry.IMPORT, 0, 0, 0, out.bytes(bytes).toByteArray());
  }

  boolean isInProgress() {
    return !pieces.isEmpty();
  }

  /** Drops the pieces, since a snapshot from after the import replaces the state. */
  void abandon() {
    pieces.clear();
  }

  void timePassed(long timeMillis) {
    if (isInProgress() && timeMillis > deadlineMillis) {
      pieces.clear();
    }
  }

  /** Takes one piece; returns the reason if the import has ended without an effect. */
  Optional<String> take(ByteReader in, Applied at) {
    in.expectVersion(VERSION, "imported state");
    long of = in.int64();
    long number = in.varint();
    boolean last = in.bool();
    if (number == 0) {
      pieces.clear();
      id = of;
    } else if (of != id || number != pieces.size()) {
      return Optional.of("the restore has stalled for too long, or another one has begun");
    }
    pieces.add(new ByteArrayInputStream(in.bytes(in.remaining())));
    deadlineMillis = at.timeMillis() + IDLE_MILLIS;
    if (!last) {
      return Optional.empty();
    }
    try {
      Optional<String> refusal = replace();
      machine.restored(at);
      return refusal;
    } catch (IOException e) {
      throw new Commands.Accident(e);
    } finally {
      pieces.clear();
    }
  }

  /** A backup that the machine cannot read would otherwise stop all replicas at every start. */
  private Optional<String> replace() throws IOException {
    ByteArrayOutputStream former = new ByteArrayOutputStream();
    machine.freeze().writeTo(former);
    try {
      machine.restore(new SequenceInputStream(Collections.enumeration(pieces)));
      return Optional.empty();
    } catch (StorageException | FileSystemException e) {
      throw new Commands.Accident(e);
    } catch (IOException | RuntimeException e) {
      machine.restore(new ByteArrayInputStream(former.toByteArray()));
      return Optional.of("the state machine cannot read the backup, and keeps its state: " + e);
    }
  }
}
