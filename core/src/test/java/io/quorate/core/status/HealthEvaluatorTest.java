package io.quorate.core.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HealthEvaluatorTest {
  private static final ComponentId STORE = ComponentId.parse("quorum/x");
  private static final List<NodeId> ALL = Stream.of("a", "b", "c").map(NodeId::of).toList();

  /** The report of a component in one of the states that the tables name. */
  private static Report part(String kind, String state) {
    ComponentStatus status =
        ComponentStatus.of(
                ALL,
                new ComponentDetail.Quorum(
                    false, ComponentStatus.names(ALL), false, false, false, 7, 0))
            .withSpare(1)
            .with(HealthAspect.SERVING, !state.equals("behind"))
            .with(HealthAspect.CAUGHT_UP, !state.equals("behind"))
            .with(HealthAspect.WRITABLE, !state.equals("full"))
            .withFailure(Optional.of("disk").filter(any -> state.equals("failed")));
    Report fields =
        switch (state) {
          case "late" -> Report.of("unreported", "timeout");
          case "blank" -> Report.EMPTY;
          default -> Report.from(StatusReportCodec.encode(status));
        };
    return fields.with("kind", kind).with("name", "x");
  }

  private static NodeStatus node(String name, Report... parts) {
    return StatusReportCodec.node(
        Report.of("node", name).with("state", "up").with("components", List.of(parts)).toMap());
  }

  private static Report cluster(
      ComponentDetail.Standing standing, List<ComponentId> opened, List<ComponentId> awaited) {
    return cluster(standing, opened, awaited, ComponentDetail.Closed.NONE);
  }

  private static Report cluster(
      ComponentDetail.Standing standing,
      List<ComponentId> opened,
      List<ComponentId> awaited,
      ComponentDetail.Closed closed) {
    Catalog catalog = new Catalog(1, new TreeMap<>(), entries(Spec.Data.LOCAL, Phase.ACTIVE));
    return Report.from(
            StatusReportCodec.encode(
                ComponentStatus.of(
                    List.of(),
                    new ComponentDetail.Cluster(
                        standing,
                        List.of(),
                        false,
                        opened,
                        awaited,
                        List.of(),
                        catalog,
                        ComponentDetail.Reads.ANSWERED,
                        closed))))
        .with("kind", "cluster")
        .with("name", "cluster");
  }

  private static SortedMap<ComponentId, Catalog.Entry> entries(Spec.Data data, Phase phase) {
    return new TreeMap<>(
        Map.of(STORE, new Catalog.Entry(1, Spec.of(data), phase, new TreeSet<>(ALL))));
  }

  /** The nodes a, b and c, given the state of the store on each. */
  private static ClusterSurvey survey(String states) {
    List<NodeStatus> nodes = new ArrayList<>();
    Report member = cluster(ComponentDetail.Standing.MEMBER, List.of(), List.of());
    Report maintainer =
        cluster(
            ComponentDetail.Standing.MEMBER,
            List.of(),
            List.of(),
            new ComponentDetail.Closed(List.of(), List.of(), List.of(STORE), List.of(), List.of()));
    for (String state : states.split(" ", -1)) {
      String name = ALL.get(nodes.size()).value();
      nodes.add(
          switch (state) {
            case "down" -> StatusReportCodec.missing(name, "timeout");
            case "bare" -> node(name);
            case "due" -> node(name, maintainer);
            case "refill" -> node(name, maintainer, part("quorum", "behind"));
            case "closed" -> node(name, member);
            default -> node(name, member, part("quorum", state));
          });
    }
    return new ClusterSurvey(nodes, "a");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # standing | kind | state | awaited | checks     | ready | live
          MEMBER  | quorum | fine   | false | DATA QUORUM | true  | true
          MEMBER  | quorum | behind | true  | DATA QUORUM | false | true
          MEMBER  | quorum | late   | true  | DATA QUORUM | false | true
          MEMBER  | quorum | behind | false | DATA QUORUM | true  | true
          MEMBER  | quorum | behind | true  | QUORUM      | true  | true
          MEMBER  | group  | behind | false | DATA QUORUM | false | true
          MEMBER  | group  | behind | false | QUORUM      | true  | true
          MEMBER  | quorum | full   | false | QUORUM      | true  | true
          MEMBER  | quorum | failed | false | QUORUM      | false | false
          MEMBER  | cache  | behind | false | QUORUM      | false | true
          MEMBER  | cache  | late   | false | QUORUM      | false | true
          CUT_OFF | quorum | fine   | false | QUORUM      | false | true
          CUT_OFF | quorum | fine   | false | DATA        | true  | true
          JOINING | quorum | fine   | false | QUORUM      | false | true
          LEAVING | quorum | fine   | false | QUORUM      | true  | true
          LEAVING | quorum | behind | false | QUORUM      | false | true
          REMOVED | quorum | fine   | false | QUORUM      | false | true
          CLOSING | quorum | fine   | false | QUORUM      | false | true
          UNKNOWN | quorum | fine   | false | QUORUM      | false | true
          """)
  void after_its_start_only_a_nodes_own_trouble_ends_its_readiness(
      ComponentDetail.Standing standing,
      String kind,
      String state,
      boolean awaited,
      String checks,
      boolean ready,
      boolean live) {
    NodeStatus node =
        node(
            "a",
            cluster(standing, List.of(STORE), awaited ? List.of(STORE) : List.of()),
            part(kind, state));
    Set<HealthEvaluator.Check> applied =
        EnumSet.copyOf(Stream.of(checks.split(" ")).map(HealthEvaluator.Check::valueOf).toList());

    assertThat(HealthEvaluator.unready(node, applied).isEmpty()).isEqualTo(ready);
    assertThat(HealthEvaluator.stopped(node).isEmpty()).isEqualTo(live);
  }

  @ParameterizedTest
  @CsvSource({
    "fine fine fine, true",
    "fine fine down, true",
    "fine down fine, false",
    "fine behind fine, false",
    "fine full fine, false",
    "fine failed fine, false",
    "fine closed fine, false",
    "fine late fine, false",
    "fine blank fine, false"
  })
  void the_third_node_may_stop_only_if_the_others_are_known_to_serve(String states, boolean may) {
    assertThat(HealthEvaluator.stopRisks(survey(states), "c").isEmpty()).isEqualTo(may);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          LOCAL     | ACTIVE   | fine fine fine       | ''
          LOCAL     | ACTIVE   | fine down fine       | ''
          LOCAL     | ACTIVE   | closed closed down   | ''
          LOCAL     | ACTIVE   | fine fine closed     | c
          LOCAL     | ACTIVE   | closed fine fine     | a
          LOCAL     | CREATING | closed closed closed | a, b, c
          LOCAL     | DROPPING | closed closed closed | ''
          CONSENSUS | ACTIVE   | fine fine closed     | ''
          CONSENSUS | ACTIVE   | closed closed fine   | a, b
          CONSENSUS | CREATING | closed closed closed | ''
          NONE      | ACTIVE   | closed closed closed | ''
          """)
  void the_third_node_leaves_only_if_its_data_can_move(
      Spec.Data data, Phase phase, String states, String closed) {
    List<String> obstacles =
        HealthEvaluator.handoffObstacles(
            entries(data, phase), survey(states), ALL.subList(2, 3), ALL.subList(0, 2));

    assertThat(
            String.join("", obstacles).replaceFirst("quorum/x is not open on (.*), so its.*", "$1"))
        .isEqualTo(closed);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          fine fine fine   | fine fine fine   | ''
          fine fine fine   | fine fine down   | ''
          fine fine down   | fine fine down   | c does not answer.
          fine fine closed | fine fine closed | The quorum x is not open on c.
          closed closed    | closed closed    | The quorum x is not open on any node that answers.
          fine fine late   | fine fine late   | There is no report of quorum x on c.
          fine fine full   | fine fine full   | No writes reach quorum x on c.
          fine fine fine   | fine fine failed | The quorum x on c has stopped.
          fine fine behind | fine fine behind | Store x has not caught up on c.
          fine fine due    | fine fine refill | The cluster is not ready on c.
          fine fine bare   | fine fine refill | The cluster is not ready on c.
          fine fine down   | fine fine due    | The cluster is not ready on c.
          fine fine due    | fine fine fine   | ''
          fine fine fine   | fine fine due    | ''
          """)
  void lasting_problems_are_named(String before, String now, String problem) {
    assertThat(
            HealthEvaluator.assess(survey(before), survey(now), 0).problems().stream()
                .map(HealthFinding::problem)
                .collect(Collectors.joining()))
        .isEqualTo(problem);
  }

  @ParameterizedTest
  @CsvSource({"b, c, true", "d, e, false"})
  void only_replicas_that_are_behind_suggest_a_loss(String one, String other, boolean isLoss) {
    ClusterSurvey survey =
        new ClusterSurvey(
            List.of(
                node("a", part("quorum", "fine")),
                node(one, part("quorum", "behind")),
                node(other, part("quorum", "behind"))),
            "a");

    assertThat(HealthEvaluator.assess(survey, survey, 0).problems())
        .filteredOn(finding -> finding.problem().contains("not caught up"))
        .singleElement()
        .matches(finding -> finding.remedy().contains("give up") == isLoss);
  }

  @Test
  void a_probe_names_the_cluster_once() {
    Report late =
        Report.of("unreported", "timeout").with("kind", "cluster").with("name", "cluster");
    ClusterSurvey survey = new ClusterSurvey(List.of(node("a", late)), "a");

    assertThat(HealthEvaluator.unhealthy(survey, "a").orElseThrow())
        .startsWith("the cluster is not ready\n");
  }

  @Test
  void a_components_own_finding_is_named_once() {
    HealthFinding finding = new HealthFinding("It is cold.", "The heating is off.", "Turn it on.");
    Report part =
        part("heating", "blank").with(Report.from(StatusReportCodec.problems(List.of(finding))));
    ClusterSurvey survey = new ClusterSurvey(List.of(node("a", part), node("b", part)), "a");

    assertThat(HealthEvaluator.assess(survey, survey, 0).problems()).containsExactly(finding);
  }
}
