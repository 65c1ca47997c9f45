package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tables as people and spreadsheets save them. */
class CsvDialectTest {
  private static final ExampleFormat<String> PRICES =
      ExampleFormat.csvByName(
          row -> row.text("name") + "=" + row.optionalNumber("price").orElse(-1));

  private static List<String> read(String file, FilePosition start) throws IOException {
    byte[] bytes = file.getBytes(StandardCharsets.UTF_8);
    ExampleReader<String> reader =
        PRICES.openPart(
            new ByteArrayInputStream(bytes, (int) start.offset(), bytes.length),
            start,
            () -> new ByteArrayInputStream(bytes));
    List<String> examples = new ArrayList<>();
    for (Optional<String> next = reader.next(); next.isPresent(); next = reader.next()) {
      examples.add(next.get());
    }
    return examples;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "name,price\na,1.5\nb,\nc,2.125\n",
        "name;price\na;1,5\nb;NA\nc;2,125\n",
        "Name\tPRICE\ra\t1.5\rb\tnull\rc\t2.125",
        "name,price\r\na,\"1,5\"\r\nb,#N/A\r\nc,\"2,125\"\r\n",
        "Prices of May\n\nname,price\na,1.5\nb,\nc,2.125\n",
        "\ufeffPrices, May;;\nname;price;\na;1,5;\n;;\nb;;\nc;2,125;\n",
        "sep=|\nname|price\na|1.5\nb|\nc|2.125\n",
        "name,price,tags\na,1.5,x;y\nb,,x;z\nc,2.125,y;z\n"
      })
  void each_form_gives_the_examples_of_the_clean_file(String file) throws IOException {
    int last = file.substring(0, file.lastIndexOf('c')).getBytes(StandardCharsets.UTF_8).length;

    assertThat(read(file, FilePosition.BEGIN)).containsExactly("a=1.5", "b=-1.0", "c=2.125");
    assertThat(read(file, new FilePosition(last, 4))).containsExactly("c=2.125");
  }

  @ParameterizedTest
  @ValueSource(strings = {"name;price\na;2,125\n", "name;price\na;2.125\n"})
  void a_mark_that_may_separate_thousands_is_refused(String file) {
    assertThatThrownBy(() -> read(file, FilePosition.BEGIN))
        .hasMessageContaining("decimals or thousands");
  }

  @ParameterizedTest
  @ValueSource(strings = {"Total,3", "\"Grand total\",3\r\n,\r\n\r\n", "SUM:,3\n"})
  void a_total_is_refused_as_the_last_row_and_is_data_elsewhere(String sum) throws IOException {
    String table = "name,price\n" + "a,1\n".repeat(20_000);
    FilePosition last = new FilePosition(table.length(), 20_002);

    for (FilePosition start : List.of(FilePosition.BEGIN, last)) {
      assertThatThrownBy(() -> read(table + sum, start))
          .isInstanceOfSatisfying(
              BrokenExampleException.class, e -> assertThat(e.line()).isEqualTo(20_002))
          .hasMessageContaining("looks like a total");
    }
    assertThat(read(table + sum + "\nb,2", FilePosition.BEGIN)).hasSize(20_002).endsWith("b=2.0");
    assertThat(read(table + "totally,3", last)).containsExactly("totally=3.0");
  }

  @Test
  void random_text_is_read_or_refused() {
    SplittableRandom random = new SplittableRandom(1);
    List<String> words =
        List.of("name", "price", ",", ";", "\t", "\n", "\n", "\r", "\"", "1", ".", " ");
    int refused = 0;
    for (int i = 0; i < 1_000; i++) {
      String file =
          random
              .ints(random.nextInt(30), 0, words.size())
              .mapToObj(words::get)
              .collect(Collectors.joining());
      try {
        read(file, FilePosition.BEGIN);
      } catch (IOException e) {
        refused++;
      }
    }
    assertThat(refused).isBetween(100, 999);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ':',
      value = {
        "0,1,2/0.5,1.5,2.0/0,1,2/3.5,4.0,5.0 : 2",
        "0,1/0.5,1/1.5,0 : 2",
        "0,1,2/5,5,5/0,1,2 : 2",
        "0,1/1,0/1,1 : 3",
        "0,1,1/1,0,1 : 2"
      })
  void column_numbers_are_a_header_unless_they_may_well_be_data(String file, int examples)
      throws IOException {
    byte[] bytes = file.replace('/', '\n').getBytes(StandardCharsets.UTF_8);
    ExampleReader<Integer> reader =
        ExampleFormat.csvOfNumbers(List::size)
            .open(new ByteArrayInputStream(bytes), FilePosition.BEGIN);
    int count = 0;
    while (reader.next().isPresent()) {
      count++;
    }

    assertThat(count).isEqualTo(examples);
  }
}
