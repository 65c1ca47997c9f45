package io.quorate.consensus.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.store.Scan;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentStatus;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** In the tables, each letter is a node. The leader is a, and all nodes hold the store q/x. */
class NodeListReconcilerTest {
  private static final ComponentId STORE = ComponentId.parse("q/x");

  private static SortedSet<NodeId> nodes(String letters) {
    return new TreeSet<>(letters.chars().mapToObj(Character::toString).map(NodeId::of).toList());
  }

  private static String letters(Collection<NodeId> nodes) {
    return String.join("", ComponentStatus.names(nodes));
  }

  private static NodeListState list(String followed, String wanted, String blocker) {
    long number = followed.equals(wanted) ? 1 : 2;
    return NodeListState.of(
        List.of(
            new Scan.Item<>(NodeListVersion.FOLLOWED, NodeListVersion.of(1, nodes(followed)), 1),
            new Scan.Item<>(NodeListVersion.LIST, NodeListVersion.of(number, nodes(wanted)), 1),
            new Scan.Item<>(
                NodeListVersion.PROBLEM, NodeListVersion.ofProblem(number, blocker, ""), 1)));
  }

  private static SortedMap<NodeId, Duration> unreachable(String down, int seconds) {
    SortedMap<NodeId, Duration> times = new TreeMap<>();
    nodes(down).forEach(node -> times.put(node, Duration.ofSeconds(seconds)));
    return times;
  }

  private static String plan(NodeListState list, String open, SortedMap<NodeId, Duration> down) {
    List<NodeStatus> reports = new ArrayList<>();
    for (NodeId node : NodeListState.without(list.all(), down.keySet())) {
      List<Report> parts =
          open.contains(node.value())
              ? List.of(Report.of("kind", "q").with("name", "x"))
              : List.of();
      reports.add(
          StatusReportCodec.node(
              Report.of("node", node).with("state", "up").with("components", parts).toMap()));
    }
    var seen =
        new NodeListReconciler.Observations(
            NodeId.of("a"),
            true,
            open.isEmpty() ? List.of("own") : List.of("own", "q/x"),
            NodeListState.without(list.leaving(), down.keySet()),
            new ClusterSurvey(reports, "a"),
            down);
    var entry =
        new Catalog.Entry(1, Spec.of(Spec.Data.LOCAL), Phase.ACTIVE, list.followed().nodes());
    return NodeListReconciler.plan(list, new TreeMap<>(Map.of(STORE, entry)), seen).stream()
        .map(NodeListReconcilerTest::describe)
        .filter(text -> !text.isEmpty())
        .collect(Collectors.joining(" "));
  }

  private static String describe(NodeListReconciler.Action action) {
    if (action instanceof NodeListReconciler.Converge step) {
      return step.component() + ":" + letters(step.nodes());
    } else if (action instanceof NodeListReconciler.Certify step) {
      return step.receipts().stream()
          .map(receipt -> (receipt.loss().isPresent() ? "lost:" : "receipt:") + receipt.node())
          .collect(Collectors.joining(" "));
    } else if (action instanceof NodeListReconciler.Write step) {
      return step.puts().containsKey(NodeListVersion.SUCCESSORS) ? "interim" : "done";
    }
    return action.getClass().getSimpleName();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # from | to | open | down | plan
          abc  | abcd | abcd | '' | own:abcd q/x:abcd done
          abc  | abcd | ''   | '' | own:abcd done
          abcd | abc  | abcd | '' | q/x:abc own:abc receipt:d done
          abcd | abc  | abc  | d  | q/x:abc own:abc lost:d done
          abcd | abc  | ''   | d  | own:abc lost:d done
          abcd | abc  | ''   | '' | Hold
          abcd | abc  | abc  | '' | Hold
          abcd | abc  | d    | '' | Hold
          abcd | bcd  | abcd | '' | Transfer q/x:bcd own:bcd receipt:a done
          abc  | abd  | abcd | '' | own:abcd q/x:abcd interim
          abc  | abd  | abd  | c  | own:abd q/x:abd lost:c done
          abc  | abc  | abc  | '' | own:abc q/x:abc done
          """)
  void a_node_leaves_only_with_a_receipt_for_each_entry(
      String from, String to, String open, String down, String expected) {
    assertThat(plan(list(from, to, ""), open, unreachable(down, 0))).isEqualTo(expected);
  }

  @Test
  void a_running_node_that_has_left_the_lists_group_too_early_joins_it_again() {
    assertThat(plan(list("abcd", "abc", "q/x"), "abcd", unreachable("", 0)))
        .isEqualTo(NodeListReconciler.OWN + ":abcd q/x:abc own:abc receipt:d done");
  }

  @ParameterizedTest
  @CsvSource({"119, Hold", "120, own:abc lost:d done"})
  void a_node_that_was_held_back_has_time_to_restart(int seconds, String expected) {
    assertThat(plan(list("abcd", "abc", NodeListReconciler.CATALOG), "", unreachable("d", seconds)))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "abcd, abcd, a, 60, a",
    "abcd, abcd, a, 59, ''",
    "abc, abc, a, 60, ''",
    "abcde, abcd, a, 60, ''",
    "abcde, abcde, d, 60, d",
    "abcde, abcde, de, 60, ''"
  })
  void unreachable_nodes_are_evicted_singly_unless_their_whole_zone_is(
      String from, String to, String down, int seconds, String expected) {
    List<ListedNode> listed =
        nodes(to).stream()
            .map(id ->
                new ListedNode(
                    id,
                    Optional.empty(),
                    Optional.of("de".contains(id.value()) ? "west" : "east"),
                    new TreeMap<>()))
            .toList();

    assertThat(
            letters(
                NodeListReconciler.eviction(
                        list(from, to, ""),
                        listed,
                        unreachable(down, seconds),
                        Duration.ofMinutes(1))
                    .stream()
                    .toList()))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "abc, abc, abc, ''",
    "abc, abcd, abcd, ''",
    "abc, abc, abcd, list",
    "xyz, xyz, abc, followed founders list",
    "'', '', abc, followed founders list"
  })
  void a_list_that_contradicts_its_group_is_corrected(
      String from, String to, String members, String keys) {
    assertThat(
            NodeListReconciler.correction(
                    list(from, to, ""), Configuration.of(nodes(members), List.of()), 1)
                .map(write -> String.join(" ", write.puts().keySet()))
                .orElse(""))
        .isEqualTo(keys);
  }

  @Test
  void a_node_whose_addition_never_finished_counts_as_leaving_when_it_is_removed() {
    ComponentNodes used =
        new ComponentNodes(List.copyOf(nodes("ab")), List.of()).adding(List.copyOf(nodes("abc")));

    assertThat(letters(used.former(List.copyOf(nodes("abc"))))).isEqualTo("ab");
    assertThat(letters(used.former(List.copyOf(nodes("ab"))))).isEqualTo("abc");
    assertThat(HexFormat.of().formatHex(used.encode())).isEqualTo("010201610162010163");
  }
}
