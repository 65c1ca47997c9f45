package io.quorate.replication.cluster;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the last step of a component's reconfiguration. Each leaving node hands off all data of
 * which it may hold the only copy to the remaining nodes, and each new node fetches its data. The
 * node that makes the change polls the leaving and new nodes until they have finished. Owned by the
 * event loop.
 *
 * <p>A leaving node has missed its handoff once it has not answered for a few seconds: it is dead,
 * or has not opened the component. A node that reports that it is still reading its files is
 * awaited.
 *
 * <pre>
 * 1 byte    version, 1
 * question: number of the change (8 bytes), then the nodes after it, see {@link StoreNodeListCodec}
 * answer:   0 working, 1 finished, 2 failed, 3 impossible; then the reason for 2 and 3 (text)
 * </pre>
 */
public final class DecommissionProtocol implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DecommissionProtocol.class);

  private static final int VERSION = 1;
  private static final int WORKING = 0;
  private static final int FINISHED = 1;
  private static final int FAILED = 2;

  private static final int IMPOSSIBLE = 3;

  private static final int MAX_REASON = 500;
  private static final int MAX_QUESTIONS = 64;
  private static final long POLL_NANOS = 100_000_000L;
  private static final long SILENCE_NANOS = 5_000_000_000L;

  private static final Protocol<Question, Answer> PROTOCOL =
      Protocol.control(
          WireFormat.versioned(
              VERSION,
              "hand-over",
              (out, question) ->
                  StoreNodeListCodec.write(out.int64(question.change()), question.nodes()),
              in -> new Question(in.int64(), StoreNodeListCodec.read(in))),
          WireFormat.versioned(
              VERSION, "hand-over", (out, answer) -> answer.write(out), Answer::read),
          Duration.ofSeconds(1));

  private record Question(long change, List<NodeId> nodes) {}

  private record Answer(int state, String reason) {
    void write(ByteWriter out) {
      out.int8(state);
      if (state >= FAILED) {
        out.text(reason);
      }
    }

    static Answer read(ByteReader in) {
      int state = in.uint8();
      return new Answer(state, state >= FAILED ? in.text() : "");
    }
  }

  private final Environment environment;
  private final String service;
  private final Scope scope;
  private final PeerService<Question, Answer> peers;

  private final Function<List<NodeId>, CompletableFuture<?>> work;

  /** The nodes that have joined or left, and have not finished a hand-over for this node since. */
  private final Set<NodeId> changed = new TreeSet<>();

  /** The outcomes of the leaving nodes that {@link #await} has not returned yet. */
  private final SortedSet<NodeId> finished = new TreeSet<>();

  private final SortedMap<NodeId, String> missed = new TreeMap<>();

  private List<NodeId> members = List.of();
  private long lastChange;

  /** The work that the latest questions have begun. A former leader may ask beside the new one. */
  private final Map<Question, CompletableFuture<?>> begun = new LinkedHashMap<>();

  private CompletableFuture<?> running = CompletableFuture.completedFuture(null);

  /**
   * A failure of a leaving node's part that no further attempt can overcome, such as a broken disk.
   */
  public static final class Impossible extends IllegalStateException {
    private static final long serialVersionUID = 1L;

    public Impossible(String reason) {
      super(reason);
    }
  }

  /**
   * Opens the service.
   *
   * @param work this node's part, given the nodes after the change; may be repeated
   */
  public DecommissionProtocol(
      Environment environment,
      String service,
      EventLoop loop,
      Function<List<NodeId>, CompletableFuture<?>> work) {
    this.environment = environment;
    this.service = service;
    this.scope = new Scope(loop, environment.clock(), "the hand-over");
    this.work = work;

    this.lastChange = environment.random(service).nextLong();
    this.peers =
        PeerService.open(environment, service, loop, PROTOCOL, Responder.immediate(this::answer));
  }

  /** Records the present nodes of the component; an empty list is ignored. */
  public void track(Collection<NodeId> nodes) {
    if (nodes.isEmpty()) {
      return;
    }
    if (!members.isEmpty()) {
      Set<NodeId> staying = new TreeSet<>(members);
      staying.retainAll(new TreeSet<>(nodes));
      Stream.concat(members.stream(), nodes.stream())
          .filter(node -> !staying.contains(node))
          .forEach(changed::add);
    }
    members = List.copyOf(nodes);
    members.forEach(finished::remove);
    members.forEach(missed::remove);
  }

  /**
   * Takes the nodes of the last completed change, unless the list is empty: earlier ones are done.
   */
  public void beginFrom(List<NodeId> former) {
    if (!former.isEmpty()) {
      changed.clear();
      members = former;
    }
  }

  /** Completes once the reachable nodes that have joined or left {@code nodes} have finished. */
  public CompletableFuture<Handoff> await(Collection<NodeId> nodes) {
    return await(nodes, node -> true);
  }

  /** As {@link #await(Collection)}, only for the nodes that {@code isAwaited} selects. */
  public CompletableFuture<Handoff> await(Collection<NodeId> nodes, Predicate<NodeId> isAwaited) {
    track(nodes);
    List<NodeId> after = members;
    Question asked = new Question(++lastChange, after);
    List<CompletableFuture<?>> all = new ArrayList<>();
    for (NodeId node : changed.stream().filter(isAwaited).toList()) {
      Call call = new Call(node, asked, !after.contains(node));
      all.add(scope.call(call::run).thenRun(() -> changed.remove(node)));
    }
    return FutureCombinators.all(all).thenApply(done -> takeOutcomes());
  }

  private Handoff takeOutcomes() {
    Handoff handoff = new Handoff(finished, missed);
    finished.clear();
    missed.clear();
    return handoff;
  }

  /** The questions to one node. */
  private final class Call {
    private final NodeId node;
    private final Question asked;
    private final boolean leaves;
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private long heardNanos = scope.nowNanos();

    Call(NodeId node, Question asked, boolean leaves) {
      this.node = node;
      this.asked = asked;
      this.leaves = leaves;
    }

    CompletableFuture<Void> run() {
      FutureCombinators.onSuccess(
          peers.ask(node, asked),
          done,
          result -> result.answer().ifPresentOrElse(this::heard, () -> unreachable(result)));
      return done;
    }

    private void heard(Answer answer) {
      heardNanos = scope.nowNanos();
      int state = answer.state();
      switch (state == IMPOSSIBLE && !leaves ? FAILED : state) {
        case IMPOSSIBLE -> leaveOut(answer.reason());
        case WORKING -> scope.later(POLL_NANOS, this::run);
        case FINISHED -> {
          missed.remove(node);
          if (leaves) {
            finished.add(node);
          }
          done.complete(null);
        }
        default ->
            throw new RefusedException(
                "node "
                    + node
                    + (leaves ? " has not handed its data over: " : " does not have its data: ")
                    + answer.reason());
      }
    }

    private void unreachable(Result<Answer> result) {
      if (scope.nowNanos() - heardNanos < SILENCE_NANOS || result.mayBeSlow()) {
        scope.later(POLL_NANOS, this::run);
      } else if (result instanceof Result.NotOpen) {
        scope.then(
            Admin.of(environment)
                .ask(node, "report", Report.EMPTY, Duration.ofNanos(SILENCE_NANOS)),
            (report, unanswered) -> {
              if (unanswered == null && isOpening(report)) {
                heardNanos = scope.nowNanos();
                scope.later(POLL_NANOS, this::run);
              } else {
                leaveOut(node + " did not answer the request for its data");
              }
            });
      } else {
        leaveOut(node + " did not answer the request for its data");
      }
    }

    private static boolean isOpening(Report node) {
      NodeStatus status = StatusReportCodec.node(node.toMap());
      return status.parts().stream().anyMatch(part -> part.status().isOpening())
          || !status.closed().maintained().containsAll(status.closed().awaited());
    }

    private void leaveOut(String reason) {
      if (leaves && !finished.contains(node)) {
        missed.put(node, reason);
        log.warn(
            "removed node hands no further data over node={} service={} reason={}",
            node,
            service,
            reason);
      }
      done.complete(null);
    }
  }

  /**
   * Reports the work of this node. Earlier work may have missed writes, so each question has its
   * own.
   */
  private Answer answer(NodeId from, Question question) {
    if (running.isDone() && !begun.containsKey(question)) {
      running = scope.call(() -> work.apply(question.nodes()).thenRun(() -> {}));
      begun.put(question, running);
      if (begun.size() > MAX_QUESTIONS) {
        begun.remove(begun.keySet().iterator().next());
      }
    }
    CompletableFuture<?> outcome = begun.get(question);
    if (outcome == null || !outcome.isDone()) {
      return new Answer(WORKING, "");
    } else if (!outcome.isCompletedExceptionally()) {
      return new Answer(FINISHED, "");
    }
    Throwable cause = outcome.handle((none, failure) -> FailureInspector.cause(failure)).join();
    return new Answer(
        cause instanceof Impossible ? IMPOSSIBLE : FAILED,
        Text.excerpt(FailureInspector.reason(cause), MAX_REASON));
  }

  @Override
  public void close() {
    scope.close();
    peers.close();
  }
}
