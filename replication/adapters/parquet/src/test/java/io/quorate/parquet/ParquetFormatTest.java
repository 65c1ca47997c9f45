package io.quorate.parquet;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.data.IndexedFormat;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.LongStream;
import org.apache.parquet.example.data.Group;
import org.apache.parquet.example.data.simple.SimpleGroup;
import org.apache.parquet.hadoop.ParquetWriter;
import org.apache.parquet.hadoop.example.ExampleParquetWriter;
import org.apache.parquet.hadoop.metadata.CompressionCodecName;
import org.apache.parquet.io.LocalOutputFile;
import org.apache.parquet.schema.MessageType;
import org.apache.parquet.schema.MessageTypeParser;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Parquet files as training data. */
class ParquetFormatTest {
  private static final MessageType SCHEMA =
      MessageTypeParser.parseMessageType(
          """
          message rows {
            required int64 id;
            optional int32 price (DECIMAL(9, 2));
            required int32 views (INTEGER(32, false));
            optional group vector (LIST) { repeated group list { optional float element; } }
            required binary text (STRING);
          }\
          """);
  private static final ParquetFormat<Long> IDS =
      ParquetFormat.of(List.of("id"), row -> row.integer("id"));
  private static final int ROWS = 3_000;

  @TempDir Path directory;
  @TempDir Path state;
  private final LongAdder bytesRead = new LongAdder();
  private Environment node;

  @BeforeEach
  void openNode() {
    node = Environment.local(state, "worker").get(0);
  }

  @AfterEach
  void closeNode() {
    node.close();
  }

  private long write(int number, CompressionCodecName codec) throws IOException {
    return write(number, codec, ROWS, 700);
  }

  private long write(int number, CompressionCodecName codec, int rows, int groupRows)
      throws IOException {
    Path file = directory.resolve("part-" + number + ".parquet");
    SplittableRandom random = new SplittableRandom(number);
    try (ParquetWriter<Group> out =
        ExampleParquetWriter.builder(new LocalOutputFile(file))
            .withType(SCHEMA)
            .withCompressionCodec(codec)
            .withRowGroupRowCountLimit(groupRows)
            .build()) {
      for (long id = (long) number * rows; id < (number + 1L) * rows; id++) {
        Group row = new SimpleGroup(SCHEMA).append("id", id).append("views", -1);
        if (id % 2 == 1) {
          row.append("price", 1_250);
        }
        Group vector = row.addGroup("vector");
        vector.addGroup("list").append("element", (float) id);
        vector.addGroup("list").append("element", 0.5f);
        byte[] noise = new byte[200];
        random.nextBytes(noise);
        out.write(row.append("text", "row " + HexFormat.of().formatHex(noise)));
      }
    }
    return Files.size(file);
  }

  private DataFolder counted() {
    DataFolder files = DataFolder.of(directory);
    return new DataFolder() {
      @Override
      public List<String> files() throws IOException {
        return files.files();
      }

      @Override
      public long bytes(String file) throws IOException {
        return files.bytes(file);
      }

      @Override
      public InputStream open(String file, long from) throws IOException {
        return new FilterInputStream(files.open(file, from)) {
          @Override
          public int read(byte[] target, int at, int length) throws IOException {
            int count = super.read(target, at, length);
            bytesRead.add(Math.max(0, count));
            return count;
          }
        };
      }
    };
  }

  private <E> FileBatches<E> open(ExampleFormat<E> format) {
    return FileBatches.open(node, counted(), format, FileBatchOptions.of(100, 4, 1).withWindow(500))
        .join();
  }

  @ParameterizedTest
  @EnumSource(names = {"UNCOMPRESSED", "SNAPPY", "GZIP", "ZSTD", "LZ4_RAW"})
  void an_epoch_has_each_row_once_and_reads_only_footers_and_named_columns(
      CompressionCodecName codec) throws IOException {
    long bytes = write(0, codec) + write(1, codec) + write(2, codec);
    try (FileBatches<Long> batches = open(IDS);
        FileBatches<Long> other = open(IDS)) {
      assertThat(bytesRead.sum()).as("two starts").isBetween(1L, bytes / 20);
      List<Long> epoch = new ArrayList<>();
      for (int step = 0; step < batches.stepsPerEpoch(); step++) {
        for (int shard = 0; shard < 4; shard++) {
          epoch.addAll(batches.batch(0, step, shard, 4));
        }
      }

      assertThat(epoch.stream().sorted().toList())
          .isEqualTo(LongStream.range(0, 3 * ROWS).boxed().toList());
      assertThat(bytesRead.sum()).isLessThan(bytes / 3);
      assertThat(other.batch(0, 17, 2, 4)).isEqualTo(batches.batch(0, 17, 2, 4));
    }
  }

  @Test
  void a_job_over_100_gb_starts_after_reading_only_footers() throws IOException {
    int rows = 250_000;
    long fileBytes = write(0, CompressionCodecName.UNCOMPRESSED, rows, 50_000);
    long files = 100_000_000_000L / fileBytes + 1;
    for (int link = 1; link < files; link++) {
      Files.createLink(
          directory.resolve("part-" + link + ".parquet"), directory.resolve("part-0.parquet"));
    }

    try (FileBatches<Long> batches = open(IDS)) {
      assertThat(batches.index().examples()).isEqualTo(files * rows);
      assertThat(bytesRead.sum()).as("the start").isLessThan(10_000_000);
      assertThat(batches.batch(0, 0, 3, 4)).hasSize(100);
      assertThat(bytesRead.sum()).as("the first batch").isLessThan(12_000_000);
    }
  }

  @Test
  void a_table_with_a_chosen_interleave_is_opened_without_a_sample() throws IOException {
    long bytes = 0;
    for (int file = 0; file < 4; file++) {
      bytes += write(file, CompressionCodecName.UNCOMPRESSED, 1_000, 1_000);
    }
    ParquetFormat<String> format = ParquetFormat.of(List.of("text"), row -> row.text("text"));
    FileBatchOptions options = FileBatchOptions.of(100, 4, 1).withInterleave(4);

    FileBatches.open(node, counted(), format, options).join().close();

    assertThat(bytesRead.sum()).isLessThan(bytes / 20);
  }

  @Test
  void a_seek_into_a_page_that_another_reader_holds_reads_no_bytes() throws IOException {
    write(0, CompressionCodecName.SNAPPY, ROWS, ROWS);
    ParquetFormat<String> format = ParquetFormat.of(List.of("text"), row -> row.text("text"));
    DataFolder folder = counted();
    try (IndexedFormat.Reader<String> first = format.read(folder, "part-0.parquet", 1_000);
        IndexedFormat.Reader<String> second = format.read(folder, "part-0.parquet", 1_000)) {
      String text = first.next().orElseThrow();
      bytesRead.reset();

      assertThat(second.next()).contains(text);
      assertThat(bytesRead.sum()).isZero();
    }
  }

  @Test
  void values_have_their_logical_meaning() throws IOException {
    write(0, CompressionCodecName.SNAPPY);
    ParquetFormat<ParquetRow> format =
        ParquetFormat.of(List.of("text", "price", "vector", "views"), row -> row);
    try (IndexedFormat.Reader<ParquetRow> reader =
        format.read(counted(), "part-0.parquet", 1_399)) {
      ParquetRow odd = reader.next().orElseThrow();
      ParquetRow even = reader.next().orElseThrow();

      assertThat(odd.number("price")).isEqualTo(12.5);
      assertThat(odd.integer("views")).isEqualTo(4_294_967_295L);
      assertThat(odd.text("text")).startsWith("row ");
      assertThat(even.floats("vector")).containsExactly(1_400, 0.5f);
      assertThat(even.optionalNumber("price")).isEmpty();
      assertThatThrownBy(() -> even.number("price")).hasMessageContaining("column price is null");
      assertThatThrownBy(() -> even.number("text"))
          .hasMessageContaining("column text must be a number");
      assertThatThrownBy(() -> even.number("vector")).hasMessageContaining("single value");
      assertThatThrownBy(() -> even.number("id")).hasMessageContaining("not among");
    }
  }

  @Test
  void problems_name_their_file() throws IOException {
    write(0, CompressionCodecName.SNAPPY);
    assertThatThrownBy(() -> open(ParquetFormat.of(List.of("label"), row -> row)))
        .hasMessageContaining("part-0.parquet: there is no column label, only [id, price");
    try (FileBatches<Double> prices =
        open(ParquetFormat.of(List.of("price"), row -> row.number("price")))) {
      assertThatThrownBy(() -> prices.batch(0, 0, 0, 4))
          .hasMessageContaining("part-0.parquet")
          .hasMessageContaining("column price is null");
    }

    Path file = directory.resolve("part-0.parquet");
    byte[] bytes = Files.readAllBytes(file);
    bytes[500] ^= 1;
    Files.write(file, bytes);
    try (FileBatches<Long> ids = open(IDS)) {
      assertThatThrownBy(() -> ids.batch(0, 0, 0, 4))
          .hasMessageContaining("part-0.parquet")
          .hasMessageContaining("checksum");
    }

    Files.writeString(directory.resolve("notes.csv"), "id,text\n1,one\n2,two\n");
    assertThatThrownBy(() -> open(IDS))
        .hasMessageContaining("notes.csv: not a readable Parquet file");
  }

  private record Item(long id, float[] vector) {}

  @Test
  void the_example_of_the_manual_reads_records() throws IOException {
    write(0, CompressionCodecName.SNAPPY);
    Environment environment = node;
    FileBatchOptions options = FileBatchOptions.of(10, 1, 1);

    ExampleFormat<Item> format =
        ParquetFormat.of(
            List.of("id", "vector"), row -> new Item(row.integer("id"), row.floats("vector")));
    FileBatches<Item> items =
        await(FileBatches.open(environment, DataFolder.of(directory), format, options));

    try (items) {
      assertThat(items.batch(0, 0, 0, 1))
          .hasSize(10)
          .allSatisfy(item -> assertThat(item.vector()).containsExactly((float) item.id(), 0.5f));
    }
  }
}
