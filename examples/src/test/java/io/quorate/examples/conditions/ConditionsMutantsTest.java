package io.quorate.examples.conditions;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.InjectedBugs;
import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Tests the table of conditions itself: with a repaired fault put back, its cell must fail. */
class ConditionsMutantsTest {
  /** Passes the cell to the copy of this class that is loaded with the fault. */
  private static final String CELL = "conditions.mutant.cell";

  private static final Mutant FIXED_WINDOW =
      bug(
          "the window does not grow",
          "core.flow.CongestionWindow",
          "limitBytes = Math.min(maxBytes, Math.max(",
          "limitBytes = Math.min(FIRST_BYTES, Math.max(");

  private static final Mutant ALL_SOURCES =
      bug(
          "all sources send the same cells",
          "replication.replica.RepairSourceArbiter",
          "if (mustYield(feed) &&",
          "if (false &&");

  /** Not every seed shows this fault. */
  private static final Mutant RESENT_HINTS =
      bug(
          "hints are resent with each tick",
          "replication.quorum.node.HintSender",
          "target.window.expire(scope.nowNanos());",
          "target.window.releaseAll();");

  private static final List<Fault> FAULTS =
      List.of(
          new Fault(
              "training narrow",
              Check.PROGRESS,
              bug(
                  "a worker waits one second for an answer",
                  "replication.training.node.TrainingRequestSender",
                  "MIN_TIMEOUT, maxTimeout)",
                  "MIN_TIMEOUT, MIN_TIMEOUT)"),
              bug(
                  "and requests all pieces at once",
                  "core.remote.RangeCopy",
                  "&& hasRoom())",
                  ")")),
          new Fault(
              "quorum busy",
              Check.PROGRESS,
              bug(
                  "writes go straight to the connection, with each resend",
                  "replication.quorum.node.QuorumNode",
                  "queues.write(to, write);",
                  "frames.request(to, write);")),
          new Fault(
              "store overloaded",
              Check.PROGRESS,
              bug(
                  "commands pass no budget",
                  "core.flow.LinkBudget",
                  "return room <= 0 && flyingBytes + nextBytes <= FREE_BYTES ? nextBytes : room;",
                  "return Long.MAX_VALUE;")),
          new Fault(
              "store lossy",
              Check.PROGRESS,
              bug(
                  "retransmissions are taken for a queue",
                  "core.flow.CongestionWindow",
                  "baseNanos >= MIN_RESEND_NANOS &&",
                  "false &&")),
          new Fault("quorum slow-disk", Check.BOUNDS, RESENT_HINTS),
          new Fault(
              "quorum far",
              Check.PROGRESS,
              bug(
                  "late acknowledgements of hints are ignored",
                  "replication.quorum.node.HintSender",
                  "!target.busy && !ids.contains(target.id)",
                  "true")),
          new Fault(
              "quorum pauses",
              Check.SAFETY,
              bug(
                  "a pause is taken for a wrong clock",
                  "replication.clock.TagClock",
                  "least + roundTripNanos / 1_000_000",
                  "least")),
          new Fault(
              "sharded narrow",
              Check.PROGRESS,
              bug(
                  "a read with a huge key is accepted",
                  "consensus.sharded.StoreCodecs",
                  "encode(key, MAX_STORED_KEY_BYTES)",
                  "keys.encode(key)"),
              bug(
                  "and reaches the transport",
                  "consensus.raft.client.GroupClient",
                  "out.size() > maxQuestionBytes",
                  "false")),
          new Fault(
              "sharded far",
              Check.LATENCY,
              bug(
                  "contenders retry after random pauses",
                  "consensus.sharded.TransactionCall",
                  "key.isPresent() ? awaitTurn(key.get()) : retry(footprint)",
                  "retry(footprint)")),
          new Fault(
              "sharded back",
              Check.PROGRESS,
              bug(
                  "shards ignore the options of their node",
                  "consensus.sharded.ShardedStore",
                  "values, raft.options());",
                  "values, RaftOptions.defaults());")),
          new Fault(
              "topics-outside long",
              Check.PROGRESS,
              bug(
                  "messages for later pass through one member",
                  "consensus.topic.RemoteBrokerClient",
                  "? outbound.submit(schedule, maxWait)",
                  "? members.submit(schedule, maxWait)")),
          new Fault("store far+narrow", Check.PROGRESS, FIXED_WINDOW),
          new Fault("quorum far+narrow", Check.PROGRESS, FIXED_WINDOW),
          new Fault("checkpoints far+narrow", Check.PROGRESS, FIXED_WINDOW),
          new Fault(
              "quorum narrow",
              Check.PROGRESS,
              ALL_SOURCES,
              bug(
                  "and repairs pass no budget",
                  "replication.calls.BulkTransferPipeline",
                  "window.within(BulkTraffic.lane(environment, peer, scope, this::proceed));",
                  "")),
          new Fault("eventual narrow", Check.PROGRESS, ALL_SOURCES),
          new Fault(
              "training far",
              Check.LATENCY,
              bug(
                  "a fixed time decides that a request is lost",
                  "core.flow.RoundTripEstimator",
                  "return timeoutNanos;",
                  "return 200_000_000;")),
          new Fault("training far+narrow", Check.PROGRESS, FIXED_WINDOW),
          new Fault(
              "topics-outside pauses",
              Check.WASTE,
              bug(
                  "a late answer ends a session",
                  "consensus.topic.SessionFollower",
                  "roundTrip.timedOut();",
                  "lost(\"no answer in time\");")),
          new Fault(
              "quorum full-disk",
              Check.PROGRESS,
              bug(
                  "a small store keeps no reserve",
                  "replication.local.SegmentFiles",
                  "Math.min(maxSegmentBytes, shareBytes)",
                  "maxSegmentBytes")),
          new Fault(
              "membership far",
              Check.WASTE,
              bug(
                  "probes ignore the distance",
                  "core.membership.Prober",
                  "roundTripNanos < stepNanos / 2 ? 0 : roundTripNanos",
                  "0")),
          new Fault(
              "training far",
              Check.LATENCY,
              bug(
                  "a worker polls only after the answer to its result",
                  "replication.training.node.ArrayLane",
                  "-> pollAfter(work)",
                  "-> {}")),
          new Fault(
              "training far",
              Check.LATENCY,
              bug(
                  "a small model takes a round trip of its own",
                  "replication.training.core.MasterCore",
                  "supply(place.worker(), task.get())",
                  "task.get()")),
          new Fault(
              "parameters order",
              Check.PROGRESS,
              bug(
                  "gradients of a former term reach the rows",
                  "replication.parameters.node.RowClient",
                  "term = term < 0 ? plan.term() : term;",
                  "term = plan.term();")));

  /** {@code check} must fail. {@code more} removes further defences against the same fault. */
  private record Fault(String cell, Check check, Mutant bug, List<Mutant> more) {
    Fault(String cell, Check check, Mutant bug, Mutant... more) {
      this(cell, check, bug, List.of(more));
    }

    /** The key of the check among the printed failures of a cell. */
    String complaint() {
      return check + "=";
    }

    List<Mutant> edits() {
      return Stream.concat(Stream.of(bug), more.stream()).toList();
    }
  }

  private static Mutant bug(String name, String type, String original, String replacement) {
    return new Mutant(name, "io.quorate." + type, original, replacement);
  }

  @Test
  void the_text_of_every_injected_bug_occurs_exactly_once() {
    assertThat(InjectedBugs.stale(mutants())).isEmpty();
  }

  @TestFactory
  @Tag("campaign")
  Stream<DynamicTest> a_cell_fails_with_its_fault() {
    return FAULTS.stream()
        .filter(fault -> fault.cell.matches(System.getProperty("conditions.cells", ".*")))
        .map(fault ->
            DynamicTest.dynamicTest(
                fault.cell + ": " + fault.bug.name(),
                () ->
                    assertThat(failureOf(fault))
                        .as(fault.toString())
                        .get()
                        .asString()
                        .contains(fault.complaint())));
  }

  @Test
  @Tag("campaign")
  void a_cell_passes_with_an_edit_that_changes_nothing() {
    Mutant none =
        bug(
            "none",
            "core.flow.CongestionWindow",
            "final class CongestionWindow {",
            "final class CongestionWindow {");

    assertThat(failureOf(new Fault("training far", Check.LATENCY, none))).isEmpty();
  }

  private static Optional<String> failureOf(Fault fault) {
    Path sources = Path.of("..", fault.bug.type().split("\\.", -1)[2], "src/main/java");
    System.setProperty(CELL, fault.cell);
    Optional<String> failure =
        new MutantLab(fault.edits(), sources, "io.quorate.")
            .firstFailureOf(
                ConditionsMutantsTest.class,
                "runCell",
                fault.bug.equals(RESENT_HINTS) ? 3 : 1,
                text -> text.contains(fault.complaint()));
    System.out.println(fault.cell + ", " + fault.bug.name() + ": " + failure.orElse("passes"));
    return failure;
  }

  static void runCell(long seed) {
    String[] selection = (System.getProperty(CELL) + " seed=" + seed).split(" ");
    Findings findings = ConditionsTable.select(selection).get(0).run();
    if (!findings.failures().isEmpty()) {
      throw new AssertionError(findings.failures());
    }
  }

  static List<Mutant> mutants() {
    return FAULTS.stream().flatMap(fault -> fault.edits().stream()).toList();
  }
}
