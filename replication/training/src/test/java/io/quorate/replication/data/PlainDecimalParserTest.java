package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class PlainDecimalParserTest {
  @Test
  void a_random_cell_has_the_bits_of_the_standard_parser_or_is_left_to_it() {
    SplittableRandom random = new SplittableRandom(1);
    String characters = "0123456789".repeat(3) + "0000..-e ,";
    int parsed = 0;
    for (int i = 0; i < 100_000; i++) {
      StringBuilder text = new StringBuilder(random.nextBoolean() ? "-" : "");
      random
          .ints(random.nextInt(22), 0, characters.length())
          .forEach(index -> text.append(characters.charAt(index)));
      String cell = text.toString();
      boolean isPlain = cell.matches("-?(\\d+\\.?\\d*|\\.\\d+)");
      double expected = isPlain ? Double.parseDouble(cell) : Double.NaN;
      assertThat(Double.doubleToLongBits(PlainDecimalParser.parse(cell)))
          .as(cell)
          .isEqualTo(Double.doubleToLongBits(expected));
      parsed += isPlain ? 1 : 0;
    }
    assertThat(parsed).isGreaterThan(20_000);
  }
}
