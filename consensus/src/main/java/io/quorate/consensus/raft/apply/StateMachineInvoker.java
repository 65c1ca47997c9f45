package io.quorate.consensus.raft.apply;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.CommandFailedException;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.raft.core.LogIds;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.replica.EncodedCommandMachine;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.IndeterminateException;
import io.quorate.core.Metrics;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.StorageException;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls the state machine of one group, and handles its exceptions.
 *
 * <p>A {@link RuntimeException} is a result: the same state, command and code throw it on every
 * replica and in every replay, so it is stored like a result. Users' replicas may run different
 * code, so their {@link AnswerGate} checks this. All other failures may be limited to one replica:
 * an {@link Error}, a disk that fails, a command that an older application cannot decode. Such a
 * replica must stop, or it would silently diverge from the others. Such a failure is an {@link
 * Accident}.
 */
public final class StateMachineInvoker<C, R> {
  public static final String FAILED_COMMANDS = "raft_failed_commands";

  private static final Logger log = LoggerFactory.getLogger(StateMachineInvoker.class);
  private static final int MAX_TRACES = 100;
  private static final byte[] EMPTY = {};

  /** A failure that may affect only this replica. */
  static final class Accident extends RuntimeException {
    Accident(Throwable cause) {
      super(cause);
    }
  }

  private final String group;
  private final StateMachine<C, R> machine;

  /** The same machine if it needs no decoded commands, else null. */
  private final EncodedCommandMachine<?> encoded;

  private final Codec<C> commands;
  private final Codec<R> results;
  private final boolean own;
  private final ClientSessionTable<R> sessions;
  private final StateImport imported;
  private final Metrics metrics;

  /** Stays open for the library's own state machines. */
  private final AnswerGate answers;

  /** Exceptions already logged with a stack trace; one for each origin is enough. */
  private final Set<String> traced = new HashSet<>();

  /** Reused for all entries. Those that were used since {@link #release} come first. */
  private final List<ByteReader> readers = new ArrayList<>();

  private long timeMillis;

  public StateMachineInvoker(
      LocalGroupConfig<C, R> group,
      long sessionTimeoutMillis,
      Metrics metrics,
      StateImport imported,
      AnswerGate answers) {
    this.answers = answers;
    this.group = group.name();
    this.machine = group.machine();
    this.encoded = machine instanceof EncodedCommandMachine<?> same ? same : null;
    this.commands = group.commands();
    this.results = group.results();
    this.own = group.isOwn();
    this.sessions = new ClientSessionTable<>(sessionTimeoutMillis);
    this.metrics = metrics;
    this.imported = imported;
  }

  public String group() {
    return group;
  }

  AnswerGate answers() {
    return answers;
  }

  SessionOwners sessionOwners() {
    return sessions.owners;
  }

  /** The log time of the last applied entry. */
  public long timeMillis() {
    return timeMillis;
  }

  /** The memory used by the state, as far as known. */
  public long stateBytes() {
    return machine instanceof InternalStateMachine<C, R> ownMachine ? ownMachine.stateBytes() : 0;
  }

  public OptionalLong nextDeadlineMillis() {
    return machine.nextDeadlineMillis();
  }

  /** Announces the entries that will be applied next, see {@link EncodedCommandMachine#expect}. */
  void expect(List<RaftEntry> entries) {
    if (encoded == null) {
      return;
    }
    int count = 0;
    for (int i = 0; i < entries.size(); i++) {
      if (entries.get(i).kind == RaftEntry.COMMAND) {
        entries.get(i).payloadReader(reader(count++));
      }
    }
    encoded.expect(readers.subList(0, count));
  }

  private ByteReader reader(int number) {
    if (number == readers.size()) {
      readers.add(new ByteReader(EMPTY));
    }
    return readers.get(number);
  }

  /** Clears the readers, so that an idle group keeps no batch in memory. */
  void release() {
    for (int i = 0; i < readers.size() && readers.get(i).array() != EMPTY; i++) {
      readers.get(i).reset(EMPTY, 0, 0);
    }
  }

  /** Applies {@code entry} and notifies {@code waiting}, which may be null. */
  public void apply(long index, RaftEntry entry, ProposalCallback<R> waiting) {
    if (entry.timeMillis > timeMillis) {
      timeMillis = entry.timeMillis;
      sessions.expire(timeMillis);
      imported.timePassed(timeMillis);
      machine.timePassed(new Applied(index, entry.term, timeMillis));
    }
    if (entry.kind == RaftEntry.COMMAND) {
      applyCommand(index, entry, waiting);
      return;
    }
    if (entry.kind == RaftEntry.IMPORT) {
      Optional<String> refusal =
          imported.take(entry.payloadReader(), new Applied(index, entry.term, timeMillis));
      if (refusal.isPresent() && waiting != null) {
        waiting.ended(new RefusedException(refusal.get()));
        return;
      }
    }
    if (entry.kind == RaftEntry.RAISE_VERSIONS
        && machine instanceof InternalStateMachine<C, R> store) {
      store.raiseVersions(index);
    }
    if (entry.kind == RaftEntry.SESSION) {
      sessions.open(index, timeMillis);
      ByteReader payload = entry.payloadReader();
      if (payload.remaining() > 0) {
        sessions.agreeOn(payload.varint());
      }
      sessions.owners.opened(index, payload);
    }
    if (waiting != null) {
      waiting.applied(index, null);
    }
  }

  private void applyCommand(long index, RaftEntry entry, ProposalCallback<R> waiting) {
    ClientSessionTable.Verdict verdict =
        entry.session == 0 ? ClientSessionTable.Verdict.NEW : sessions.judge(entry);
    Object outcome = null;
    if (verdict == ClientSessionTable.Verdict.NEW) {
      outcome = carryOut(index, entry);
      if (!own) {
        answers.applied(index, outcome instanceof ClientSessionTable.Failure);
      }
      if (entry.session != 0) {
        sessions.remember(entry, outcome);
      }
    } else if (verdict == ClientSessionTable.Verdict.KNOWN) {
      outcome = sessions.outcome(entry);
    }
    if (waiting == null) {
      return;
    }
    AnswerGate.Need need =
        outcome instanceof ClientSessionTable.Failure
            ? AnswerGate.Need.DOUBTFUL_COMMANDS
            : AnswerGate.Need.NOTHING;
    if (own || answers.isOpen(need)) {
      answer(waiting, verdict, index, entry, outcome);
    } else {
      Object held = outcome;
      // A caller that tries again gets the outcome from the session table of the next leader.
      answers.hold(
          need,
          () -> answer(waiting, verdict, index, entry, held),
          reason -> waiting.failed(new IndeterminateException(reason)));
    }
  }

  private void answer(
      ProposalCallback<R> waiting,
      ClientSessionTable.Verdict verdict,
      long index,
      RaftEntry entry,
      Object outcome) {
    try {
      tell(waiting, verdict, index, entry, outcome);
    } catch (RuntimeException e) {
      // The command is applied all the same, and the caller has a deadline.
      log.error("caller's callback failed group={} index={}", group, index, e);
    }
  }

  private static <R> void tell(
      ProposalCallback<R> waiting,
      ClientSessionTable.Verdict verdict,
      long index,
      RaftEntry entry,
      Object outcome) {
    // No caller waits for a command that it has confirmed, so this session belongs to another
    // client.
    if (verdict == ClientSessionTable.Verdict.EXPIRED
        || verdict == ClientSessionTable.Verdict.CONFIRMED) {
      waiting.failed(new SessionExpiredException(entry.session));
    } else if (outcome instanceof ClientSessionTable.Failure failure) {
      waiting.ended(failure.cause());
    } else {
      waiting.applied(index, ClientSessionTable.result(outcome));
    }
  }

  /** Returns the result, or a {@link ClientSessionTable.Failure}. */
  private Object carryOut(long index, RaftEntry entry) {
    C command = encoded == null ? decode(entry) : null;
    try {
      return encoded == null
          ? machine.apply(new Applied(index, entry.term, timeMillis), command)
          : encoded.applyEncoded(
              index, LogIds.of(entry.term), timeMillis, entry.payloadReader(reader(0)));
    } catch (StorageException e) {
      throw new Accident(e);
    } catch (MalformedException e) {
      if (own) {
        // A newer release has written the command.
        throw encoded == null ? new Accident(e) : unreadable(e);
      }
      return failed(index, e);
    } catch (RuntimeException e) {
      return failed(index, e);
    }
  }

  private C decode(RaftEntry entry) {
    try {
      return commands.read(entry.payloadReader());
    } catch (RuntimeException e) {
      throw unreadable(e);
    }
  }

  private static Accident unreadable(RuntimeException cause) {
    return new Accident(
        new IllegalStateException(
            "the codec cannot read it; does this node run an older application?", cause));
  }

  private ClientSessionTable.Failure failed(long index, RuntimeException cause) {
    metrics.counter(FAILED_COMMANDS, "group", group).increment();
    boolean first = traced.size() < MAX_TRACES && traced.add(place(cause));
    // Applications reject commands by throwing, so only the first of each origin is a warning.
    if (first) {
      log.warn("command threw group={} index={} reason={}", group, index, cause.toString(), cause);
    } else {
      log.debug("command threw group={} index={} reason={}", group, index, cause.toString());
    }
    return new ClientSessionTable.Failure(
        new CommandFailedException(
            group + ": the state machine failed at index " + index + ": " + cause, cause));
  }

  private static String place(RuntimeException e) {
    StackTraceElement[] trace = e.getStackTrace();
    return e.getClass().getName() + (trace.length == 0 ? "" : trace[0]);
  }

  /**
   * Captures the state at {@code index}, and writes the corresponding sessions to {@code table}.
   */
  Frozen freeze(long index, ByteWriter table) {
    if (imported.isInProgress()) {
      throw new RefusedException("a restore is in progress");
    }
    sessions.write(
        table,
        results,
        own ? Map.of() : answers.history().rows(index, answers.divergence().isPresent()));
    Frozen frozen = machine.freeze();
    if (frozen == null) {
      throw new IllegalStateException(machine.getClass().getName() + ".freeze returned null");
    }
    return frozen;
  }

  public void restore(InputStream state, ByteReader table, Applied at) throws IOException {
    imported.discard();
    machine.restore(state);
    Map<Long, Long> failureRows = sessions.read(table, results);
    table.expectEnd();
    timeMillis = at.timeMillis();
    machine.restored(at);
    if (!own) {
      answers.restored(at.index(), failureRows);
    }
  }
}
