package io.quorate.core.status;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RefusedCopyTest {
  private static List<HealthFinding> findings(String refusedCluster) {
    Map<String, Object> report =
        Map.of(
            "node",
            "a",
            "state",
            "up",
            "cluster",
            "00aa",
            "foreign",
            List.of(Map.of("node", "b", "cluster", refusedCluster + " of today")));
    ClusterSurvey survey = new ClusterSurvey(List.of(StatusReportCodec.node(report)), "a");
    return HealthEvaluator.assess(survey, survey, 0).problems();
  }

  @Test
  void a_refused_node_with_the_own_id_is_a_copy_and_not_another_cluster() {
    assertThat(findings("00aa"))
        .singleElement()
        .extracting(HealthFinding::remedy)
        .asString()
        .contains("cluster-lineage");
    assertThat(findings("00bb"))
        .singleElement()
        .extracting(HealthFinding::problem)
        .asString()
        .contains("another cluster");
  }
}
