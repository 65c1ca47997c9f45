package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Phase;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The requests that begin a job's next attempt. */
class RunChangeRuleTest {
  private static final JobState.Plan PLAN = new JobState.Plan(1, 9, "s");

  private static List<NodeId> nodes(String letters) {
    return letters.chars().mapToObj(letter -> NodeId.of(Character.toString(letter))).toList();
  }

  /**
   * The stances are those of a, b, c and so on: a digit requests that run, a letter requests that
   * change, a dot requests nothing, and a dash has stopped. Node a decides.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # phase   | participants | stances | only member | starters | blockers | superseded by
          ACTIVE    | abc   | xxx   | false | abc | ''  | 0
          ACTIVE    | abc   | xx.   | false | ''  | c   | 0
          ACTIVE    | abcde | xxxx. | false | ''  | e   | 0
          ACTIVE    | abc   | xx-   | false | ab  | ''  | 0
          ACTIVE    | abc   | xxy   | false | ''  | c   | 0
          ACTIVE    | abc   | xx2   | false | ''  | c   | 0
          ACTIVE    | abc   | x--   | false | ''  | ''  | 0
          ACTIVE    | ab    | xxy   | false | ''  | c   | 0
          ACTIVE    | bc    | xx-   | false | ab  | ''  | 0
          FAILED    | abc   | xx.   | false | ''  | c   | 0
          FAILED    | abc   | xxx   | false | abc | ''  | 0
          FAILED    | a     | x     | false | a   | ''  | 0
          FAILED    | ab    | x-    | false | ''  | ''  | 0
          FAILED    | ab    | x-    | true  | a   | ''  | 0
          ACTIVE    | abc   | 2..   | false | ''  | bc  | 0
          ACTIVE    | abc   | 22.   | false | ab  | ''  | 0
          ACTIVE    | abcde | 22... | false | ''  | cde | 0
          ACTIVE    | abcde | 22--- | false | ab  | ''  | 0
          SUCCEEDED | abcde | 22... | false | ab  | ''  | 0
          FAILED    | cde   | 22... | false | ab  | ''  | 0
          SUCCEEDED | ab    | 2-    | false | ''  | ''  | 0
          SUCCEEDED | ab    | 2-    | true  | a   | ''  | 0
          SUCCEEDED | abc   | 234   | false | ''  | bc  | 3
          SUCCEEDED | abc   | 23.   | false | ''  | bc  | 0
          SUCCEEDED | abc   | 32-   | false | ''  | b   | 0
          """)
  void a_request_is_decided_by_the_stances_of_all_nodes(
      Phase phase,
      String participants,
      String stances,
      boolean isOnlyMember,
      String starters,
      String blockers,
      long supersededBy) {
    JobState state =
        new JobState(
            1,
            phase,
            PLAN,
            new JobState.Nodes(nodes(participants), List.of()),
            JobState.NONE.master(),
            Optional.empty(),
            "",
            Optional.empty());
    Map<NodeId, RunChangeRule.Request> requests = new TreeMap<>();
    Set<NodeId> stopped = new TreeSet<>();
    for (int i = 0; i < stances.length(); i++) {
      NodeId node = nodes("abcde").get(i);
      char stance = stances.charAt(i);
      if (Character.isDigit(stance)) {
        requests.put(node, new RunChangeRule.Request(stance - '0', ""));
      } else if (Character.isLetter(stance)) {
        requests.put(node, new RunChangeRule.Request(0, Character.toString(stance)));
      } else if (stance == '-') {
        stopped.add(node);
      }
    }

    assertThat(
            RunChangeRule.decide(
                state, NodeId.of("a"), new RunChangeRule.Survey(requests, stopped, isOnlyMember)))
        .isEqualTo(new RunChangeRule.Verdict(nodes(starters), nodes(blockers), supersededBy));
  }
}
