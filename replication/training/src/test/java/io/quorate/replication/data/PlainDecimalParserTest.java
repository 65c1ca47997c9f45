package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class PlainDecimalParserTest {
  private static double parse(String cell) {
    return PlainDecimalParser.parse("7" + cell + "7", 1, 1 + cell.length());
  }

  @Test
  void long_numbers_near_the_middle_between_two_doubles_are_rounded_correctly() {
    SplittableRandom random = new SplittableRandom(1);
    for (int i = 0; i < 100_000; i++) {
      double value = random.nextDouble() * Math.pow(10, random.nextInt(-6, 19));
      BigDecimal middle = new BigDecimal(value).add(new BigDecimal(Math.ulp(value) / 2));
      String cell = middle.round(new MathContext(random.nextInt(15, 21))).toPlainString();

      assertThat(parse(cell)).as(cell).isEqualTo(Double.parseDouble(cell));
    }
  }

  @Test
  void a_random_cell_has_the_bits_of_the_standard_parser_or_is_left_to_it() {
    SplittableRandom random = new SplittableRandom(1);
    String characters = "0123456789".repeat(3) + "0000..-+eE ,";
    int parsed = 0;
    for (int i = 0; i < 100_000; i++) {
      StringBuilder text = new StringBuilder(random.nextBoolean() ? "-" : "");
      random
          .ints(random.nextInt(22), 0, characters.length())
          .forEach(index -> text.append(characters.charAt(index)));
      String cell = text.toString();
      boolean isPlain = cell.matches("-?(\\d+\\.?\\d*|\\.\\d+)([eE][+-]?\\d+)?");
      double expected = isPlain ? Double.parseDouble(cell) : Double.NaN;
      assertThat(Double.doubleToLongBits(parse(cell)))
          .as(cell)
          .isEqualTo(Double.doubleToLongBits(expected));
      parsed += isPlain ? 1 : 0;
    }
    assertThat(parsed).isGreaterThan(20_000);
  }
}
