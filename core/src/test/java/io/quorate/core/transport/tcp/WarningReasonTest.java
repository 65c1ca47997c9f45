package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class WarningReasonTest {
  @Test
  void a_long_reason_keeps_its_remedy_and_cannot_forge_a_line() {
    String cause = "cause ".repeat(50);

    assertThat(TransportWarningLog.quoteReason(cause + "\nremedy"))
        .isEqualTo('"' + cause + "\\u000aremedy\"");
    assertThat(TransportWarningLog.quoteReason("x".repeat(100_000))).hasSizeLessThan(1_100);
  }
}
