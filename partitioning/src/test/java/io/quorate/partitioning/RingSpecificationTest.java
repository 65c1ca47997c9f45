package io.quorate.partitioning;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks the test vectors of the manual, which another implementation has computed. */
class RingSpecificationTest {
  private static List<String> lines;

  @BeforeAll
  static void read() throws Exception {
    lines = Files.readAllLines(Path.of("../examples/manual/reference/placement.md"));
  }

  /** The cells of the table under this header, without their back quotes. */
  private static List<String[]> table(String header) {
    List<String[]> rows = new ArrayList<>();
    int at = lines.indexOf(header);
    assertThat(at).as(header).isNotNegative();
    for (int i = at + 2; i < lines.size() && lines.get(i).startsWith("|"); i++) {
      String row = lines.get(i).replace("`", "");
      rows.add(
          Arrays.stream(row.substring(1, row.lastIndexOf('|')).split("\\|", -1))
              .map(String::strip)
              .toArray(String[]::new));
    }
    assertThat(rows).isNotEmpty();
    return rows;
  }

  private static long hash(KeyHash hash, String key, boolean number) {
    return number ? hash.hash(Long.parseLong(key)) : hash.hash(key);
  }

  @Test
  void hashes_are_those_of_the_page() {
    int numbers = 0;
    for (String[] row : table("| key | hash, seed 0 | hash, seed 42 |")) {
      boolean number = lines.stream().anyMatch(line -> line.startsWith("| " + row[0] + " |"));
      numbers += number ? 1 : 0;
      assertThat(Long.toHexString(hash(KeyHash.unseeded(), row[0], number)))
          .as(row[0])
          .isEqualTo(row[1].replaceFirst("^0+", ""));
      assertThat(Long.toHexString(hash(KeyHash.seeded(42), row[0], number)))
          .as(row[0])
          .isEqualTo(row[2].replaceFirst("^0+", ""));
    }
    assertThat(numbers).isEqualTo(3);
  }

  @Test
  void owners_are_those_of_the_page() {
    ConsistentHashRing<String> a =
        ConsistentHashRing.of(
            Member.all(List.of("n1", "n2", "n3", "n4", "n5")), RingOptions.defaults());
    List<Member<String>> members =
        table("| id | weight | zone |").stream()
            .map(row -> new Member<>(row[0], row[0], Double.parseDouble(row[1]), row[2]))
            .toList();
    ConsistentHashRing<String> b =
        ConsistentHashRing.of(
            members, new RingOptions(40, new PlacementOptions(4, KeyHash.seeded(42))));

    for (String[] row : table("| key | A | B |")) {
      assertThat(a.ownerOf(row[0])).as(row[0]).isEqualTo(row[1]);
      assertThat(b.ownersOf(row[0])).as(row[0]).containsExactly(row[2].split(" "));
    }
  }
}
