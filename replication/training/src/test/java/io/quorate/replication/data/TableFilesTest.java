package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.replication.data.listing.TableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The files that belong to a table, and the agreement of their columns. */
class TableFilesTest {
  @TempDir Path directory;

  private void create(String... files) throws IOException {
    for (String file : files) {
      Files.createDirectories(directory.resolve(file).getParent());
      Files.writeString(directory.resolve(file), "1\n");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "_delta_log/00000000000000000000.json, day=1, Delta Lake",
    "metadata/00001-5f2c.metadata.json, data/day=1, Iceberg",
    "metadata/v3.metadata.json, data, Iceberg",
    ".hoodie/hoodie.properties, day=1/hour=2, Hudi",
    "snapshot/snapshot-1, day=1, Paimon",
    "_spark_metadata/0, day=1, Structured Streaming"
  })
  void a_table_with_a_log_is_refused_by_name_from_above_and_from_within(
      String log, String partition, String format) throws IOException {
    create("clicks/" + log, "clicks/" + partition + "/part.parquet", "users.csv");

    for (String folder : List.of("", "clicks", "clicks/" + partition)) {
      DataFolder files = DataFolder.of(directory.resolve(folder));
      assertThatThrownBy(files::files).hasMessageContainingAll(format, "quorate-spark");
      assertThatThrownBy(files.matching("**.parquet")::files).hasMessageContaining(format);
    }
    assertThat(DataFolder.of(directory).matching("*.csv").files()).containsExactly("users.csv");
  }

  @Test
  void a_listing_and_a_directory_give_the_same_files() throws IOException {
    String[] all = {
      "_day=1/a", "_SUCCESS", "_temporary/b", "c~", "d/.e", "d_$folder$", "metadata/f.json"
    };
    create(all);

    assertThat(TableFiles.select(List.of(all)))
        .containsExactly("_day=1/a", "metadata/f.json")
        .isEqualTo(DataFolder.of(directory).files());
  }

  @Test
  void files_that_are_read_by_position_must_have_the_same_header() throws IOException {
    for (ExampleFormat<List<String>> format :
        List.<ExampleFormat<List<String>>>of(
            ExampleFormat.csvOfNumbers(cells -> cells),
            ExampleFormat.csv(',', true, cells -> cells))) {
      MemoryFolder folder =
          new MemoryFolder()
              .with("a", "price,rooms\n9,2\n")
              .with("b", "\"Price\", rooms,\n8,1\n")
              .with("c", "");
      assertThat(new ExampleFileOpener<>(folder, format).count(0, true).examples()).isEqualTo(2);

      folder.with("d", "rooms,price\n3,7\n");
      assertThatThrownBy(() -> new ExampleFileOpener<>(folder, format).count(0, true))
          .hasMessageContainingAll(
              "d has the columns [rooms, price], but a has [price, rooms]", "csvByName");
    }
  }
}
