package io.quorate.core.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.codec.MalformedException;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class ReportFormatTest {
  private static final Report ALL_KINDS =
      Report.of("t", "é\"")
          .with("n", -2)
          .with("f", true)
          .with("b", new byte[] {1, -1})
          .with("l", List.of("x", Report.of("r", false)));

  @Test
  void the_bytes_and_the_json_stay_as_they_are() {
    byte[] bytes = ReportFormat.encode(ALL_KINDS);

    assertThat(HexFormat.of().formatHex(bytes))
        .isEqualTo(
            "010501740003c3a922016e01fffffffffffffffe016602010162030201ff016c0402000178050101720200");
    assertThat(ReportFormat.decodeRequest(bytes).toJson())
        .isEqualTo(
            "{\"t\":\"\\u00e9\\\"\",\"n\":-2,\"f\":true,\"b\":\"01ff\",\"l\":[\"x\",{\"r\":false}]}");
  }

  @Test
  void changed_bytes_are_read_or_refused_as_malformed() {
    SplittableRandom random = new SplittableRandom(1);
    byte[] good = ReportFormat.encode(ALL_KINDS);
    int refused = 0;
    for (int round = 0; round < 20_000; round++) {
      byte[] bytes = Arrays.copyOf(good, good.length + random.nextInt(-1, 2));
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt(random.nextBoolean() ? 8 : 256);
      try {
        Report read = ReportFormat.decodeRequest(bytes);
        assertThat(ReportFormat.decodeAnswer(ReportFormat.encode(read))).isEqualTo(read);
      } catch (MalformedException e) {
        refused++;
      }
    }
    assertThat(refused).isBetween(1_000, 19_000);
  }

  @Test
  void a_request_cannot_exhaust_the_stack_or_the_heap() {
    Report deep = Report.EMPTY;
    for (int level = 0; level < 100; level++) {
      deep = Report.of("inner", deep);
    }
    Report wide = Report.of("all", Collections.nCopies(100_000, Report.EMPTY));

    for (Report report : List.of(deep, wide)) {
      assertThatThrownBy(() -> ReportFormat.decodeRequest(ReportFormat.encode(report)))
          .hasMessageContaining("too large or too deeply nested");
    }
  }
}
