package io.quorate.core.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class StopRulesTest {
  private static final ComponentId GROUP = ComponentId.parse("group/x");
  private static final List<NodeId> ALL = Stream.of("a", "b", "c").map(NodeId::of).toList();
  private static final long COMMIT_INDEX = 2_000;

  private static Report report(String kind, String name, ComponentStatus status) {
    return Report.from(StatusReportCodec.encode(status)).with("kind", kind).with("name", name);
  }

  /** A voter; {@code starting} is true if the node has not been ready since its start. */
  private static NodeStatus voter(String name, long appliedIndex, boolean starting) {
    ComponentDetail replica =
        new ComponentDetail.Replica(
            name.equals("a") ? "leader" : "follower",
            Optional.of("a"),
            1,
            COMMIT_INDEX,
            appliedIndex,
            COMMIT_INDEX,
            ComponentStatus.names(ALL),
            List.of(),
            true,
            Optional.of(new ComponentDetail.Driver(true, 0, 0, 1, Optional.empty())));
    List<ComponentId> awaited = starting ? List.of(GROUP) : List.of();
    ComponentDetail cluster =
        new ComponentDetail.Cluster(
            ComponentDetail.Standing.MEMBER,
            List.of(),
            List.of(GROUP),
            awaited,
            List.of(),
            Catalog.EMPTY);
    List<Report> parts =
        List.of(
            report("cluster", "cluster", ComponentStatus.of(List.of(), cluster)),
            report(
                "group", "x", ComponentStatus.of(ALL, replica).with(HealthAspect.SERVING, true)));
    return StatusReportCodec.node(
        Report.of("node", name).with("state", "up").with("components", parts).toMap());
  }

  /** The risks of stopping {@code stopped}, while a and c have applied all entries. */
  private static List<String> risks(String stopped, NodeStatus b) {
    NodeStatus a = voter("a", COMMIT_INDEX, false);
    NodeStatus c = voter("c", COMMIT_INDEX, false);
    return HealthEvaluator.stopRisks(new ClusterSurvey(List.of(a, b, c), "a"), stopped);
  }

  @Test
  void a_voter_that_is_replaying_its_log_does_not_count_for_the_majority() {
    assertThat(String.join(" ", risks("c", voter("b", 69, true))))
        .contains("would have no majority: on b, the state is still catching up");
  }

  @Test
  void the_replaying_voter_itself_may_stop() {
    assertThat(risks("b", voter("b", 69, true))).isEmpty();
  }

  @Test
  void a_voter_counts_once_it_has_applied_all_entries_or_has_been_ready() {
    assertThat(risks("c", voter("b", COMMIT_INDEX, true))).isEmpty();
    assertThat(risks("c", voter("b", 69, false))).isEmpty();
  }
}
