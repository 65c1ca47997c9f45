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

class StatusCodecTest {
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
                      new TreeSet<>(List.of(Kinds.CLUSTER)),
                      new TreeMap<>(Map.of(STORE, "dead"))))),
          new TreeMap<>(
              Map.of(
                  STORE,
                  new Catalog.Entry(
                      2,
                      new Spec(Spec.Data.LOCAL, "f", List.of("d"), List.of("v")),
                      Phase.ACTIVE,
                      new TreeSet<>(List.of(A))))));

  private static final SortedMap<String, Detail> DETAILS =
      new TreeMap<>(
          Map.of(
              "own",
              new Detail.None(),
              "group",
              new Detail.Replica(
                  "leader",
                  Optional.of("a"),
                  1,
                  2,
                  3,
                  4,
                  List.of("a"),
                  List.of("b"),
                  true,
                  Optional.of(new Detail.Driver(true, 5, 6, 7, Optional.of("full")))),
              "quorum",
              new Detail.Quorum(true, List.of("b"), false, true, false, 1, 2),
              "eventual",
              new Detail.Eventual(3),
              "topics",
              new Detail.Topics(List.of("client web consume topic/a/b")),
              "sharded",
              new Detail.Shards(4, 3),
              "list",
              new Detail.Membership(true, "slow", List.of("x")),
              "coordination",
              new Detail.DailyJobs(List.of(new Detail.Run("bill", 5, true))),
              "node",
              new Detail.Directory("/data"),
              "cluster",
              new Detail.Cluster(
                  Detail.Standing.CUT_OFF,
                  List.of("a"),
                  List.of(STORE),
                  List.of(),
                  List.of(STORE),
                  CATALOG)));

  private static Status statusOf(String kind) {
    return Status.of(List.of(A), DETAILS.get(kind))
        .with(Aspect.WRITABLE, true)
        .withBackup()
        .withSpare(1)
        .withGroup("g");
  }

  private static NodeStatus read(String kind, Map<String, Object> fields) {
    return StatusCodec.node(
        Report.of("node", A)
            .with("state", "up")
            .with("components", List.of(Report.from(fields).with("kind", kind).with("name", kind)))
            .toMap());
  }

  @Test
  void every_kind_of_detail_survives_a_report() {
    assertThat(DETAILS.values())
        .<Class<?>>map(Object::getClass)
        .containsExactlyInAnyOrder(Detail.class.getPermittedSubclasses());
    for (String kind : DETAILS.keySet()) {
      assertThat(read(kind, StatusCodec.encode(statusOf(kind))).parts().get(0).status())
          .isEqualTo(statusOf(kind));
    }
  }

  @Test
  void a_missing_or_mistyped_field_is_unknown_and_never_stops_the_judge() {
    SplittableRandom random = new SplittableRandom(1);
    List<Object> junk = List.of("?", -1L, List.of("?", 1L), Map.of("revision", "?"));
    for (int round = 0; round < 200; round++) {
      for (String kind : DETAILS.keySet()) {
        Map<String, Object> fields = StatusCodec.encode(statusOf(kind));
        fields.values().removeIf(value -> random.nextInt(8) == 0);
        fields.replaceAll(
            (name, value) ->
                random.nextInt(8) == 0 ? junk.get(random.nextInt(junk.size())) : value);
        NodeStatus node = read(kind, fields);
        Survey survey = new Survey(List.of(node), "a");

        assertThat(node.parts().get(0).status().condition(Aspect.WRITABLE).value())
            .isEqualTo(
                fields.get("writable") instanceof Boolean
                    ? Condition.Truth.TRUE
                    : Condition.Truth.UNKNOWN);
        assertThatCode(() -> Judge.assess(survey, survey, 0)).doesNotThrowAnyException();
        assertThatCode(() -> Judge.stopRisks(survey, "a")).doesNotThrowAnyException();
      }
    }
  }
}
