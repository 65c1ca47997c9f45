package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.catalog.Phase;
import io.quorate.replication.checkpoint.CheckpointId;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The agreed record of a training job, and the rules by which it changes. Pure and immutable. Each
 * change is idempotent, and returns an equal state if it does not apply.
 *
 * <p>An <em>attempt</em> lasts from a start to an outcome, which never changes afterwards. A new
 * run, the retry of a failed run and a change of its arguments each begin an attempt.
 *
 * @param attempt counts the starts; 0 for a job that has never run
 * @param note the digest of a finished attempt, the cause of a failed one, or the latest problem of
 *     a running one
 * @param previous the outcome of the attempt before, for nodes that learn of it late. It has no
 *     predecessor of its own
 */
public record JobState(
    long attempt,
    Phase phase,
    Plan plan,
    Nodes nodes,
    Master master,
    Optional<Saved> checkpoint,
    String note,
    Optional<JobState> previous) {
  /** The state of a job without a record. */
  public static final JobState NONE =
      new JobState(
          0,
          Phase.ACTIVE,
          new Plan(0, 0, ""),
          new Nodes(List.of(), List.of()),
          new Master(0, Optional.empty(), "", false),
          Optional.empty(),
          "",
          Optional.empty());

  private static final int MAX_TEXT_CHARS = 1_500;
  private static final int MAX_RETIRED = 128;

  /**
   * The work that a node has opened the job for.
   *
   * @param run 0 if the application does not number its runs
   * @param settings the model, the optimizer and other settings that determine the result
   */
  public record Plan(long run, long steps, String settings) {
    public Plan {
      settings = shortened(settings);
    }
  }

  /**
   * The nodes of a job.
   *
   * @param retired took part in earlier attempts only, the most recent first
   */
  public record Nodes(List<NodeId> participants, List<NodeId> retired) {
    public Nodes {
      participants = participants.stream().distinct().sorted().toList();
      retired =
          retired.stream()
              .distinct()
              .filter(Predicate.not(participants::contains))
              .limit(MAX_RETIRED)
              .toList();
    }

    private Nodes replacedBy(List<NodeId> next) {
      return new Nodes(next, Stream.concat(participants.stream(), retired.stream()).toList());
    }
  }

  /**
   * The latest master.
   *
   * @param term its fencing token; never decreases
   * @param node empty until a master has claimed the present attempt
   * @param store the name of its checkpoint store; empty for the application's own implementation
   * @param tables true if the job has embedding tables
   */
  public record Master(long term, Optional<NodeId> node, String store, boolean tables) {}

  /** A durable checkpoint, and nodes that had it when it was recorded. */
  public record Saved(CheckpointId id, long step, List<NodeId> holders) {
    public Saved {
      holders = holders.stream().sorted().toList();
    }
  }

  public JobState {
    note = shortened(note);
  }

  private static String shortened(String text) {
    return text.length() <= MAX_TEXT_CHARS ? text : Text.excerpt(text, MAX_TEXT_CHARS - 100);
  }

  /** The steps up to the newest checkpoint. */
  public long step() {
    return checkpoint.map(Saved::step).orElse(0L);
  }

  /** This state or the previous one, whichever matches first. */
  public Optional<JobState> find(Predicate<JobState> wanted) {
    return Stream.concat(Stream.of(this), previous.stream()).filter(wanted).findFirst();
  }

  /** Begins the attempt that was decided, unless another one has begun. */
  public JobState begin(RunRecord.Decision decided) {
    if (decided.attempt() != attempt + 1) {
      return this;
    } else if (attempt > 0 && decided.plan().run() == plan.run) {
      return start(decided.plan(), decided.starters(), checkpoint);
    }
    JobState next = this;
    for (NodeId node : decided.starters()) {
      next = next.join(node, decided.plan());
    }
    return next;
  }

  /** {@code node} takes part in {@code wanted}. A new run needs a {@link RunRecord.Decision}. */
  public JobState join(NodeId node, Plan wanted) {
    if (attempt == 0 || wanted.run > plan.run) {
      // Tables keep their rows, so their next run continues from the last checkpoint.
      return start(wanted, List.of(node), checkpoint.filter(any -> master.tables));
    }
    return wanted.run == plan.run && phase == Phase.ACTIVE
        ? with(nodes.replacedBy(plus(nodes.participants, node)))
        : this;
  }

  /** Gives the tables of a finished job a master, which has no step left to take. */
  public JobState leadTables(NodeId node, Plan wanted) {
    return phase == Phase.SUCCEEDED && master.tables && wanted.equals(plan) && step() >= plan.steps
        ? start(plan, plus(nodes.participants, node), checkpoint)
        : this;
  }

  private JobState start(Plan next, List<NodeId> participants, Optional<Saved> from) {
    Optional<JobState> ended =
        phase == Phase.ACTIVE
            ? Optional.empty()
            : Optional.of(
                new JobState(
                    attempt, phase, plan, NONE.nodes, master, checkpoint, note, Optional.empty()));
    Master vacant = new Master(master.term, Optional.empty(), master.store, master.tables);
    return new JobState(
        attempt + 1, Phase.ACTIVE, next, nodes.replacedBy(participants), vacant, from, "", ended);
  }

  /**
   * The participants {@code gone} no longer take part. A retry that is left with one node before
   * its first checkpoint fails, since the other nodes have ended their parts.
   */
  public JobState remove(List<NodeId> gone) {
    Nodes next =
        nodes.replacedBy(nodes.participants.stream().filter(node -> !gone.contains(node)).toList());
    JobState rest = with(next);
    boolean isFreshRetry =
        phase == Phase.ACTIVE
            && previous
                .filter(before ->
                    before.phase == Phase.FAILED
                        && before.plan.run == plan.run
                        && before.step() == step())
                .isPresent();
    return isFreshRetry && next.participants.size() == 1 && nodes.participants.size() > 1
        ? rest.with(Phase.FAILED, "the other nodes of its retry have left the cluster")
        : rest;
  }

  /**
   * An error has ended the part of {@code node}. The job fails unless {@code needed} nodes remain.
   */
  public JobState lose(NodeId node, String cause, int needed) {
    if (phase != Phase.ACTIVE) {
      return this;
    }
    String problem = "node " + node + " cannot take part: " + cause;
    return minus(nodes.participants, node).size() < needed
        ? with(Phase.FAILED, problem)
        : remove(List.of(node)).with(Phase.ACTIVE, problem);
  }

  /** Fences all masters with lower terms. */
  public JobState claim(Master next, Plan its) {
    return phase != Phase.ACTIVE || next.term < master.term
        ? this
        : new JobState(attempt, phase, its, nodes, next, checkpoint, note, previous);
  }

  /** Returns whether the master of {@code term} may change this state. */
  public boolean isLedIn(long term) {
    return phase == Phase.ACTIVE && master.node.isPresent() && master.term == term;
  }

  /** The master of {@code term} has saved {@code newest}, or resumes from it. */
  public JobState save(long term, Optional<Saved> newest) {
    return isLedIn(term)
        ? new JobState(attempt, phase, plan, nodes, master, newest, "", previous)
        : this;
  }

  /** The master of {@code term} reports an outcome, or with {@code ACTIVE} a problem. */
  public JobState report(long term, Phase next, String text) {
    return isLedIn(term) ? with(next, text) : this;
  }

  /** The nodes on which the job's store need not keep copies any longer. */
  public List<NodeId> excused() {
    List<NodeId> holders = checkpoint.map(Saved::holders).orElse(List.of());
    return nodes.retired.stream().filter(node -> !holders.contains(node)).toList();
  }

  private JobState with(Nodes next) {
    return new JobState(attempt, phase, plan, next, master, checkpoint, note, previous);
  }

  private JobState with(Phase next, String text) {
    return new JobState(attempt, next, plan, nodes, master, checkpoint, text, previous);
  }

  private static List<NodeId> plus(List<NodeId> nodes, NodeId node) {
    return Stream.concat(nodes.stream(), Stream.of(node)).toList();
  }

  private static List<NodeId> minus(List<NodeId> nodes, NodeId node) {
    return nodes.stream().filter(other -> !other.equals(node)).toList();
  }
}
