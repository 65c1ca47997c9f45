package io.quorate.examples.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.examples.Run;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class GatewayProgramTest {
  @Test
  @Tag("slow")
  void all_requests_are_answered_while_a_back_end_and_a_node_are_killed() {
    assertThat(Run.program("gateway").isOk())
        .containsPattern("all running +60 of 60 right, from \\{b1=\\d+, b2=\\d+, b3=\\d+}")
        .containsPattern("back end b1 killed +60 of 60 right, from \\{b2=\\d+, b3=\\d+}")
        .containsPattern("node n1 killed +60 of 60 right")
        .contains("180 requests, 180 right answers");
  }
}
