package io.quorate.consensus.raft.node.outcome;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.apply.AnswerGate;
import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.apply.FailureHistory.Checksum;
import io.quorate.consensus.raft.node.GroupState;
import io.quorate.consensus.raft.node.RaftNodeResources;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the voters whether the same commands threw on their state machines as on this one. Each
 * replica, including the leader, checks only itself. The library's own state machines take no part.
 * Owned by the group's loop.
 *
 * <p>A round begins when an answer waits in the {@link AnswerGate}, and once after each start. A
 * replica that has thrown also repeats rounds until every member has seen its checksum; a member
 * that differs then begins a round of its own. So commands that do not throw cost no messages.
 *
 * <p>The comparison needs its own round trip, because a follower applies commands only after it has
 * learned of their commit. If all voters have answered and no side is larger, the side that threw
 * least wins.
 */
public final class OutcomeComparison {
  private static final Logger log = LoggerFactory.getLogger(OutcomeComparison.class);
  private static final long PERIOD_NANOS = 1_000_000_000;

  /** Bounds the requests that wait for a state machine that hangs. */
  private static final int MAX_WAITING = 1_024;

  private final GroupState<?, ?> state;
  private final EntryApplier<?, ?> applier;
  private final AnswerGate gate;
  private final DivergenceRepair repair;
  private final AtomicBoolean hurried = new AtomicBoolean();

  /** Voters that have let a round wait in vain, and have not answered since. */
  private final Set<NodeId> slow = new TreeSet<>();

  /** The highest index at which each member has compared itself with this replica. */
  private final Map<NodeId, Long> informed = new TreeMap<>();

  /** The index that is to be decided even if no answer waits; 0 until the first commit. */
  private long checkIndex;

  /** The round for which the next one waits; null if there is none. */
  private Round current;

  /** The {@link AnswerGate#generation} to which the two indexes belong. */
  private int generation;

  /** The index up to which answers are released: {@code decidedIndex <= agreedIndex}. */
  private long agreedIndex;

  /** The index up to which no further vote can change the outcome. */
  private long decidedIndex;

  private boolean scheduled;
  private int waiting;

  public OutcomeComparison(GroupState<?, ?> state, DivergenceRepair repair) {
    this.state = state;
    this.applier = state.applier();
    this.gate = applier.answers();
    this.repair = repair;
  }

  /** Begins a round at once if an answer waits for one. Any thread. */
  public void hurry() {
    if (!hurried.getAndSet(true)) {
      state
          .scope()
          .execute(() -> {
            hurried.set(false);
            proceed();
          });
    }
  }

  /** Plans the check of the entries that are replayed after a start. */
  public void committed() {
    if (checkIndex == 0) {
      checkIndex = state.core().commitIndex();
      schedule();
    }
  }

  /** Informs all members again, since some may be new. */
  public void reconfigured() {
    informed.clear();
    schedule();
  }

  /** Begins a round soon if one is needed. */
  public void schedule() {
    if (!scheduled && !state.group().isOwn()) {
      scheduled = true;
      state.scope().later(PERIOD_NANOS, this::periodic);
    }
  }

  private void periodic() {
    scheduled = false;
    if (!isActive()) {
      return;
    }
    long dueIndex = Math.max(gate.urgentIndex(), Math.min(checkIndex, gate.commandIndex()));
    if (dueIndex > decidedIndex || hasUninformedMember()) {
      begin();
    } else if (applier.appliedIndex() < checkIndex) {
      schedule();
    }
  }

  private boolean hasUninformedMember() {
    long failedIndex = gate.history().lastFailureIndex();
    return state.log().configuration().membersBesides(state.self()).stream()
        .anyMatch(member -> informed.getOrDefault(member, 0L) < failedIndex);
  }

  private void proceed() {
    if (isActive()) {
      schedule();
      if (gate.urgentIndex() > agreedIndex) {
        begin();
      }
    }
  }

  private boolean isActive() {
    if (generation != gate.generation()) {
      generation = gate.generation();
      agreedIndex = 0;
      decidedIndex = 0;
      checkIndex = Math.max(checkIndex, checkIndex == 0 ? 0 : gate.commandIndex());
      informed.clear();
    }
    return state.isRunning() && applier.failure() == null && gate.divergence().isEmpty();
  }

  private void begin() {
    schedule();
    Checksum own = gate.history().at(Math.max(applier.appliedIndex(), gate.commandIndex()));
    if (current == null && own != null) {
      current = new Round(own, state.log().configuration().voters());
      current.ask();
    }
  }

  /** Answers the comparison of another replica, once this one has applied as much. */
  void requested(Request request, Checksum theirs) {
    if (applier.failure() != null && applier.appliedIndex() < theirs.index()) {
      request.respond(new byte[0]);
    } else {
      whenApplied(request, theirs.index(), () -> answer(request, theirs));
    }
  }

  /** Answers the request of a {@link DivergenceRepair}. */
  void snapshotRequested(Request request, long minIndex) {
    whenApplied(request, minIndex, () -> repair.offerSnapshot(request, minIndex));
  }

  private void whenApplied(Request request, long index, Runnable answer) {
    if (gate.divergence().isPresent() || waiting == MAX_WAITING) {
      request.refuse(gate.divergence().orElse("the state machine is far behind"));
    } else if (applier.appliedIndex() >= index) {
      answer.run();
    } else {
      waiting++;
      applier.read(
          index,
          new EntryApplier.Query() {
            @Override
            public void serve() {
              state
                  .scope()
                  .execute(() -> {
                    waiting--;
                    whenApplied(request, index, answer);
                  });
            }

            @Override
            public void refuse(RaftStoppedException why) {
              request.refuse("the state machine has stopped");
            }
          });
    }
  }

  private void answer(Request request, Checksum theirs) {
    Checksum own = gate.history().at(theirs.index());
    long from = own == null ? 0 : Math.max(own.knownFrom(), theirs.knownFrom());
    OptionalLong recent = gate.history().between(from, theirs.index());
    if (own == null || recent.isEmpty()) {
      request.refuse("the outcomes up to index " + theirs.index() + " are no longer known");
      return;
    }
    boolean active = isActive();
    if (active && own.origin() == theirs.origin() && own.sum() != theirs.sum()) {
      // Even a decided index is open again: replicas may have replayed it with other code.
      gate.doubt(theirs.index());
      decidedIndex = Math.min(decidedIndex, theirs.index() - 1);
      begin();
    } else if (active && own.origin() != theirs.origin()) {
      checkIndex = Math.max(checkIndex, theirs.index());
      schedule();
    }
    boolean confirmed = active && decidedIndex >= from;
    request.respond(new OutcomeRequestClient.Answer(own, recent.getAsLong(), confirmed).encode());
  }

  /** One comparison. Late votes still count, even after the next round has begun. */
  private final class Round {
    private final int ofGeneration = generation;
    private final Checksum own;
    private final OutcomeTally tally;
    private final SortedSet<NodeId> missing;

    /** The checksums of agreeing voters whose origins may be adopted. */
    private final List<Checksum> agreeing = new ArrayList<>();

    private EventLoop.Timer timer = () -> {};

    Round(Checksum own, SortedSet<NodeId> voters) {
      this.own = own;
      this.tally = new OutcomeTally(voters.size());
      this.missing = new TreeSet<>(voters);
    }

    void ask() {
      RaftNodeResources node = state.node();
      timer = state.scope().later(node.options().electionTimeout().toNanos(), this::overdue);
      if (missing.remove(state.self())) {
        tally.vote(state.self(), 0);
      }
      byte[] request = OutcomeRequestClient.compare(state.group().id(), own);
      long newsIndex =
          Math.max(gate.history().lastFailureIndex(), Math.min(checkIndex, gate.commandIndex()));
      for (NodeId member : state.log().configuration().membersBesides(state.self())) {
        if (missing.contains(member) || informed.getOrDefault(member, 0L) < newsIndex) {
          state
              .scope()
              .then(
                  OutcomeRequestClient.request(
                      node.environment(), member, request, node.options().operationTimeout()),
                  (answer, failure) -> answered(member, answer, failure));
        }
      }
      judge();
    }

    private void answered(NodeId voter, byte[] answer, Throwable failure) {
      boolean abstains = failure == null && answer.length == 0;
      if (failure == null) {
        slow.remove(voter);
        if (ofGeneration == generation) {
          informed.merge(voter, own.index(), Math::max);
        }
      }
      if (!missing.remove(voter)) {
        // A learner has no vote.
        return;
      }
      if (abstains) {
        tally.abstain();
      } else if (failure == null) {
        try {
          count(voter, OutcomeRequestClient.Answer.decode(answer));
        } catch (MalformedException e) {
          log.warn("checksum dropped group={} from={}", state.name(), voter, e);
        }
      }
      judge();
    }

    private void count(NodeId voter, OutcomeRequestClient.Answer answer) {
      Checksum theirs = answer.checksum();
      if (theirs.origin() == own.origin()) {
        tally.vote(voter, theirs.sum() - own.sum());
        return;
      }
      // A snapshot of an earlier release has no checksum, so only later commands are compared.
      gate.history()
          .between(Math.max(own.knownFrom(), theirs.knownFrom()), own.index())
          .ifPresent(recent -> {
            tally.vote(voter, answer.recentSum() - recent);
            if (answer.recentSum() == recent && answer.confirmed()) {
              agreeing.add(theirs);
            }
          });
    }

    private void overdue() {
      slow.addAll(missing);
      judge();
      // Refuses the answers that have waited for too long.
      applier.review(ofGeneration, 0);
      end();
    }

    private void judge() {
      if (!isActive() || ofGeneration != generation) {
        end();
      } else if (tally.isDecided() && !tally.agrees()) {
        repair.begin(ofGeneration, own.index(), tally.winners());
        end();
      } else if (tally.isDecided() || (tally.isUnopposed() && slow.containsAll(missing))) {
        agreed();
      } else if (tally.sides().size() > 1
          && slow.containsAll(missing)
          && own.index() > agreedIndex) {
        tied();
      }
    }

    private void tied() {
      String reason =
          "the state machines of "
              + tally.sides().stream().map(List::toString).collect(Collectors.joining(" and "))
              + " disagree on which commands threw, and no side has a majority: start or replace"
              + " the other voters";
      if (gate.tie().isEmpty()) {
        log.warn(
            "replicas are tied, linearizable reads wait group={} reason={}", state.name(), reason);
      }
      gate.tied(ofGeneration, Optional.of(reason));
    }

    private void agreed() {
      if (tally.isDecided()) {
        decidedIndex = Math.max(decidedIndex, own.index());
        agreeing.forEach(gate.history()::adopt);
      }
      if (own.index() > agreedIndex) {
        agreedIndex = own.index();
        gate.tied(ofGeneration, Optional.empty());
        applier.review(ofGeneration, agreedIndex);
      }
      end();
    }

    private void end() {
      timer.cancel();
      if (current == this) {
        current = null;
        hurry();
      }
    }
  }
}
