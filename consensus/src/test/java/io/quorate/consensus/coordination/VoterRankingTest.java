package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VoterRankingTest {
  /** Offers the learner d to the voters a, b and c. Each letter is a zone; ? is unknown. */
  @ParameterizedTest
  @CsvSource({"xxyz, bcd", "xyzx, abc", "xxxy, abc", "x?yz, abc"})
  void a_founder_loses_its_vote_only_if_three_known_zones_need_that(
      String layout, String expected) {
    List<NodeId> nodes = idsOf("abcd");
    SortedMap<NodeId, String> zones = new TreeMap<>();
    for (int i = 0; i < nodes.size(); i++) {
      zones.put(nodes.get(i), layout.substring(i, i + 1));
    }
    zones.values().remove("?");
    SortedSet<NodeId> initialMembers = new TreeSet<>(idsOf("abc"));

    assertThat(new VoterRanking(initialMembers, zones).improve(initialMembers, idsOf("d")))
        .containsExactlyElementsOf(idsOf(expected));
  }

  private static List<NodeId> idsOf(String letters) {
    return letters.chars().mapToObj(Character::toString).map(NodeId::of).toList();
  }
}
