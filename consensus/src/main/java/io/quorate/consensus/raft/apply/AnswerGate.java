package io.quorate.consensus.raft.apply;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Holds back answers from a user's state machine until other replicas agree on the commands that
 * threw. Each kind of answer has its {@link Need}.
 *
 * <p>Package-private methods belong to the applier's turn; public ones are thread-safe.
 */
public final class AnswerGate {
  /** The agreement that an answer needs. A replica that has diverged gives no answer at all. */
  enum Need {
    /** No agreement: for weak reads, and for the results of commands that did not throw. */
    NOTHING,
    /** Agreement on the commands that are known to have thrown: for exceptions and lease reads. */
    DOUBTFUL_COMMANDS,
    /** Agreement on all applied commands: for linearizable reads. */
    ALL_COMMANDS
  }

  /** An answer from the state at {@code index}. */
  private record Held(
      long index, Need need, long deadlineNanos, Runnable release, Consumer<String> refuse) {}

  private static final String UNCONFIRMED =
      "a majority of the state machines has not confirmed the outcome of the last commands";

  private final FailureHistory history = new FailureHistory();
  private final LongSupplier clock;
  private final long timeoutNanos;
  private final Runnable compare;
  private List<Held> held = new ArrayList<>();

  /** The last applied command, or the restored snapshot. */
  private volatile long commandIndex;

  /** The last index that is in doubt until {@link #agreedIndex} reaches it. */
  private volatile long doubtIndex;

  /** The index of a restored snapshot whose state had diverged; otherwise 0. */
  private volatile long divergedIndex;

  /** The last index for which an answer waits. */
  private volatile long wantedIndex;

  private volatile long agreedIndex;

  /** The number of restored snapshots; a comparison is valid for one of them only. */
  private volatile int generation;

  /** The reason why this replica serves nothing; null unless it has diverged. */
  private volatile String divergence;

  /** The cause and remedy of a tie between the replicas; null if there is none. */
  private volatile String tie;

  /** {@code compare} asks for a comparison at once; it must not block. */
  public AnswerGate(LongSupplier clock, long timeoutNanos, Runnable compare) {
    this.clock = clock;
    this.timeoutNanos = timeoutNanos;
    this.compare = compare;
  }

  public FailureHistory history() {
    return history;
  }

  public long commandIndex() {
    return commandIndex;
  }

  /** The index on which the replicas must agree without delay. */
  public long urgentIndex() {
    return Math.max(doubtIndex, wantedIndex);
  }

  public int generation() {
    return generation;
  }

  public Optional<String> divergence() {
    return Optional.ofNullable(divergence);
  }

  /** The cause and remedy, if the replicas that answer disagree and no side has a majority. */
  public Optional<String> tie() {
    return Optional.ofNullable(tie);
  }

  /** Sets or clears the {@link #tie} of the state of {@code ofGeneration}. */
  public synchronized void tied(int ofGeneration, Optional<String> reason) {
    if (ofGeneration == generation) {
      tie = reason.orElse(null);
    }
  }

  /** Notes that another replica has a different checksum at {@code index}, which is applied. */
  public synchronized void doubt(long index) {
    doubtIndex = Math.max(doubtIndex, index);
  }

  /** Refuses all answers until a snapshot replaces the state of {@code ofGeneration}. */
  public synchronized void diverged(int ofGeneration, String reason) {
    if (ofGeneration == generation) {
      divergence = reason;
    }
  }

  void applied(long index, boolean threw) {
    if (threw) {
      history.failed(index);
    }
    commandIndex = index;
    if (threw) {
      doubt(index);
      compare.run();
    }
  }

  /** Returns whether an answer from the present state may pass at once. */
  boolean isOpen(Need need) {
    return divergence == null && agreedIndex >= neededIndex(need);
  }

  private long neededIndex(Need need) {
    return switch (need) {
      case NOTHING -> divergedIndex;
      case DOUBTFUL_COMMANDS -> doubtIndex;
      case ALL_COMMANDS -> Math.max(doubtIndex, commandIndex);
    };
  }

  /** The reason why an answer is held. */
  String delay() {
    return UNCONFIRMED + tie().map(reason -> " (" + reason + ")").orElse("");
  }

  /** Holds an answer from the present state. Calls either {@code release} or {@code refuse}. */
  void hold(Need need, Runnable release, Consumer<String> refuse) {
    String reason = divergence;
    if (reason != null) {
      refuse.accept(reason);
      return;
    }
    long deadlineNanos = clock.getAsLong() + timeoutNanos;
    long index = Math.max(commandIndex, doubtIndex);
    held.add(new Held(index, need, deadlineNanos, release, refuse));
    if (index > wantedIndex) {
      wantedIndex = index;
      compare.run();
    }
  }

  /** Releases the answers that an agreement up to {@code index} covers, and refuses late ones. */
  void review(int ofGeneration, long index) {
    if (ofGeneration == generation) {
      agreedIndex = Math.max(agreedIndex, index);
    }
    String reason = divergence;
    if (reason != null) {
      refuseAll(reason);
      return;
    }
    List<Held> before = held;
    held = new ArrayList<>();
    for (Held answer : before) {
      if (answer.index() <= agreedIndex || isOpen(answer.need())) {
        answer.release().run();
      } else if (clock.getAsLong() - answer.deadlineNanos() > 0) {
        answer.refuse().accept(delay());
      } else {
        held.add(answer);
      }
    }
  }

  void refuseAll(String reason) {
    List<Held> refused = held;
    held = new ArrayList<>();
    refused.forEach(answer -> answer.refuse().accept(reason));
  }

  /** Begins again with the state of a snapshot. */
  void restored(long index, Map<Long, Long> rows) {
    refuseAll("a snapshot has replaced the state");
    synchronized (this) {
      divergedIndex = history.restore(index, rows) ? index : 0;
      doubtIndex = divergedIndex;
      commandIndex = index;
      wantedIndex = 0;
      agreedIndex = 0;
      divergence = null;
      tie = null;
      generation = generation + 1;
    }
    compare.run();
  }
}
