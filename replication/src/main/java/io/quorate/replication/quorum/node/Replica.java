package io.quorate.replication.quorum.node;

import io.quorate.core.RefusedException;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.Tag;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.local.store.Stored;
import io.quorate.replication.quorum.core.QuorumMessage;
import io.quorate.replication.replica.CellTable;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replica's side: answers what its disk holds, and holds what is newer.
 *
 * <p>Nothing is said of a version before it is durable, neither that it was written nor that it is
 * there: what a read has returned must not vanish with a crash. Belongs to the table's event loop.
 */
final class Replica {
  private static final Logger log = LoggerFactory.getLogger(Replica.class);

  private final CellTable table;
  private final TagClock clock;
  private final Standing standing;
  private final Consumer<Key> onDamaged;
  private final ReplicaBacklogLimiter backlog = new ReplicaBacklogLimiter();

  /**
   * A replica.
   *
   * @param standing what others may rely on it for
   * @param onDamaged told of keys whose bytes on disk are damaged
   */
  Replica(CellTable table, TagClock clock, Standing standing, Consumer<Key> onDamaged) {
    this.table = table;
    this.clock = clock;
    this.standing = standing;
    this.onDamaged = onDamaged;
    table.store().onFailure(failure -> backlog.diskFailed());
  }

  /** The requests for which other nodes may rely on a replica. */
  interface Standing {
    /** Returns whether its answer may be part of a quorum. */
    boolean answersFor(Key key);

    /** Returns whether it takes a write, or a hint. */
    boolean takes(Key key, boolean hint);
  }

  /** Takes where an answer goes. */
  interface Answer {
    void send(QuorumMessage.Reply reply);
  }

  /** Handles one request; answers once, at once or when the disk has. */
  void handle(QuorumMessage.Request request, Answer answer) {
    if (!backlog.add(request)) {
      // Coordinators of all releases repeat a request after this reason. A final reason would be
      // wrong, because an earlier copy of the request may still take effect.
      answer.send(refusal(request, QuorumMessage.Reason.NOT_CAUGHT_UP));
      return;
    }
    table
        .store()
        .whenFound(
            request.key(),
            () -> {
              try {
                handleFound(request, answer);
              } catch (StorageException e) {
                refuse(request, QuorumMessage.Reason.DAMAGED, answer);
              }
            });
  }

  private void handleFound(QuorumMessage.Request request, Answer answer) {
    if (request.epoch() != table.topology().epoch()) {
      refuse(request, QuorumMessage.Reason.OTHER_EPOCH, answer);
    } else if (request instanceof QuorumMessage.Read read) {
      read(read, answer);
    } else if (request instanceof QuorumMessage.Write write) {
      write(write, answer);
    } else {
      throw new AssertionError("unhandled request " + request);
    }
  }

  private void refuse(QuorumMessage.Request request, QuorumMessage.Reason reason, Answer answer) {
    reply(request, refusal(request, reason), answer);
  }

  private QuorumMessage.Reply refusal(QuorumMessage.Request request, QuorumMessage.Reason reason) {
    return new QuorumMessage.Refused(request.operation(), reason, table.topology().epoch());
  }

  private void reply(QuorumMessage.Request request, QuorumMessage.Reply reply, Answer answer) {
    backlog.remove(request);
    answer.send(reply);
  }

  private void read(QuorumMessage.Read read, Answer answer) {
    Optional<Stored> held = table.find(read.key());
    // On a new disk, a missing key is no sign that the key is absent, at any consistency level.
    if ((read.strong() || held.isEmpty()) && !standing.answersFor(read.key())) {
      refuse(read, QuorumMessage.Reason.NOT_CAUGHT_UP, answer);
      return;
    }
    if (held.isEmpty()) {
      // Absent, or forgotten by a record that must be durable before anybody hears of it.
      table
          .store()
          .whenDurable(
              table.store().sequenceOf(read.key()),
              () -> reply(read, held(read, Cell.NONE, true), answer));
    } else if (!read.withValue() || held.get().isTombstone()) {
      Cell cell = withoutValue(held.get());
      table
          .store()
          .whenDurable(
              table.store().sequenceOf(read.key()),
              () -> reply(read, held(read, cell, cell.isTombstone()), answer));
    } else {
      table
          .read(read.key())
          .whenComplete(
              (cell, failure) -> {
                if (failure == null) {
                  reply(read, held(read, cell.orElse(Cell.NONE), true), answer);
                } else {
                  onDamaged.accept(read.key());
                  refuse(read, QuorumMessage.Reason.DAMAGED, answer);
                }
              });
    }
  }

  /** Replaces damaged bytes of {@code key} by the cell that a quorum has. */
  void repair(Key key, Cell cell) {
    table
        .store()
        .whenFound(
            key,
            () -> {
              try {
                table.keep(key, cell);
              } catch (RefusedException e) {
                log.warn("damaged key is not repaired key={}", key, e);
              }
            });
  }

  private static Cell withoutValue(Stored stored) {
    Tag tag = stored.tag();
    return stored.isTombstone()
        ? Cell.tombstone(tag)
        : Cell.value(tag, stored.expiryMillis(), Cell.NONE.value());
  }

  private QuorumMessage.Held held(QuorumMessage.Read read, Cell cell, boolean hasValue) {
    return new QuorumMessage.Held(
        read.operation(),
        cell,
        hasValue,
        table.floor(),
        clock.ownWallMillis(),
        table.store().isWritable(),
        !table.store().hasMemoryFor(read.key()),
        !table.store().isWritable() && table.store().takesDeletions());
  }

  private void write(QuorumMessage.Write write, Answer answer) {
    Tag tag = write.cell().tag();
    if (!standing.takes(write.key(), HintSender.isHint(write.operation()))) {
      refuse(write, QuorumMessage.Reason.NOT_CAUGHT_UP, answer);
    } else if (table.isTooOld(write.key(), tag)) {
      refuse(write, QuorumMessage.Reason.TOO_OLD, answer);
    } else {
      long sequence;
      try {
        sequence = table.keep(write.key(), write.cell());
      } catch (RefusedException e) {
        refuse(write, QuorumMessage.Reason.NOT_WRITABLE, answer);
        return;
      }
      table
          .store()
          .whenDurable(
              sequence, () -> reply(write, new QuorumMessage.Stored(write.operation()), answer));
    }
  }
}
