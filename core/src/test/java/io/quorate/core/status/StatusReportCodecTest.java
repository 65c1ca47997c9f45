package io.quorate.core.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class StatusReportCodecTest {
  private static final NodeId A = NodeId.of("a");
  private static final ComponentId STORE = ComponentId.parse("quorum/x");
  private static final Catalog CATALOG =
      new Catalog(
          9,
          new TreeMap<>(
              Map.of(
                  A,
                  new Catalog.Member(
                      Catalog.Member.State.REMOVED,
                      new TreeSet<>(List.of(ComponentKinds.CLUSTER)),
                      new TreeMap<>(Map.of(STORE, "dead"))))),
          new TreeMap<>(
              Map.of(
                  STORE,
                  new Catalog.Entry(
                      2,
                      new Spec(Spec.Data.LOCAL, "f", List.of("d"), List.of("v")),
                      Phase.ACTIVE,
                      new TreeSet<>(List.of(A))))));

  private static final SortedMap<String, ComponentDetail> DETAILS =
      new TreeMap<>(
          Map.of(
              "own",
              new ComponentDetail.None(),
              "group",
              new ComponentDetail.Replica(
                  "leader",
                  Optional.of("a"),
                  1,
                  2,
                  3,
                  4,
                  List.of("a"),
                  List.of("b"),
                  true,
                  Optional.of(new ComponentDetail.Driver(true, 5, 6, 7, Optional.of("full")))),
              "quorum",
              new ComponentDetail.Quorum(true, List.of("b"), false, true, false, 1, 2),
              "eventual",
              new ComponentDetail.Eventual(3),
              "topics",
              new ComponentDetail.Topics(List.of("client web consume topic/a/b")),
              "sharded",
              new ComponentDetail.Shards(4, 3),
              "list",
              new ComponentDetail.Membership(true, "slow", List.of("x")),
              "coordination",
              new ComponentDetail.DailyJobs(List.of(new ComponentDetail.Run("bill", 5, true))),
              "node",
              new ComponentDetail.Directory("/data"),
              "cluster",
              new ComponentDetail.Cluster(
                  ComponentDetail.Standing.CUT_OFF,
                  List.of("a"),
                  List.of(STORE),
                  List.of(),
                  List.of(STORE),
                  CATALOG)));

  static {
    DETAILS.put(
        "training",
        new ComponentDetail.Training(true, Optional.of(8L), Optional.of(2L), "sgd", "a retry"));
  }

  private static ComponentStatus statusOf(String kind) {
    return ComponentStatus.of(List.of(A), DETAILS.get(kind))
        .with(HealthAspect.WRITABLE, true)
        .withBackup()
        .withSpare(1)
        .withGroup("g");
  }

  private static NodeStatus read(String kind, Map<String, Object> fields) {
    return StatusReportCodec.node(
        Report.of("node", A)
            .with("state", "up")
            .with("components", List.of(Report.from(fields).with("kind", kind).with("name", kind)))
            .toMap());
  }

  @Test
  void every_kind_of_detail_survives_a_report() {
    assertThat(DETAILS.values())
        .<Class<?>>map(Object::getClass)
        .containsExactlyInAnyOrder(ComponentDetail.class.getPermittedSubclasses());
    for (String kind : DETAILS.keySet()) {
      assertThat(read(kind, StatusReportCodec.encode(statusOf(kind))).parts().get(0).status())
          .isEqualTo(statusOf(kind));
    }
  }

  @Test
  void a_missing_or_mistyped_field_is_unknown_and_never_stops_the_judge() {
    SplittableRandom random = new SplittableRandom(1);
    List<Object> junk = List.of("?", -1L, List.of("?", 1L), Map.of("revision", "?"));
    for (int round = 0; round < 200; round++) {
      for (String kind : DETAILS.keySet()) {
        Map<String, Object> fields = StatusReportCodec.encode(statusOf(kind));
        fields.values().removeIf(value -> random.nextInt(8) == 0);
        fields.replaceAll((name, value) ->
            random.nextInt(8) == 0 ? junk.get(random.nextInt(junk.size())) : value);
        NodeStatus node = read(kind, fields);
        ClusterSurvey survey = new ClusterSurvey(List.of(node), "a");

        assertThat(node.parts().get(0).status().condition(HealthAspect.WRITABLE).value())
            .isEqualTo(
                fields.get("writable") instanceof Boolean
                    ? HealthCondition.Truth.TRUE
                    : HealthCondition.Truth.UNKNOWN);
        assertThatCode(() -> HealthEvaluator.assess(survey, survey, 0)).doesNotThrowAnyException();
        assertThatCode(() -> HealthEvaluator.stopRisks(survey, "a")).doesNotThrowAnyException();
      }
    }
  }
}
