package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Reads random rows back, with special bytes at every position of a word and of the buffer. */
class CsvRoundTripTest {
  private static final List<String> PIECES =
      List.of("a", "1234567", "-0.5", " ", ",", "\"", "\n", "\r", "\u00e9", "\u20ac", "\ufffd");

  private final Random random = new Random(1);

  private String cell() {
    return Stream.generate(() -> PIECES.get(random.nextInt(PIECES.size())))
        .limit(random.nextInt(6))
        .collect(Collectors.joining());
  }

  private String written(String cell) {
    boolean isQuoted =
        random.nextInt(4) == 0 || cell.chars().anyMatch(c -> ",\"\r\n".indexOf(c) >= 0);
    return isQuoted ? '"' + cell.replace("\"", "\"\"") + '"' : cell;
  }

  @Test
  void random_rows_keep_their_cells() throws IOException {
    List<List<String>> rows = new ArrayList<>();
    StringBuilder file = new StringBuilder();
    for (int i = 0; i < 5_000; i++) {
      List<String> row =
          Stream.concat(Stream.of("row" + i), Stream.generate(this::cell).limit(random.nextInt(40)))
              .toList();
      rows.add(row);
      file.append(row.stream().map(this::written).collect(Collectors.joining(",")));
      file.append(List.of("\n", "\r\n", "\r").get(random.nextInt(3)));
    }
    byte[] bytes = file.toString().getBytes(StandardCharsets.UTF_8);

    ExampleReader<List<String>> reader =
        ExampleFormat.csv(',', false, cells -> cells)
            .open(new ByteArrayInputStream(bytes), FilePosition.BEGIN);

    for (List<String> row : rows) {
      assertThat(reader.next()).contains(row);
    }
    assertThat(reader.next()).isEmpty();
  }
}
