package io.quorate.parquet;

import static org.apache.parquet.hadoop.ParquetFileWriter.Mode.CREATE;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.apache.parquet.column.ParquetProperties.WriterVersion;
import org.apache.parquet.conf.PlainParquetConfiguration;
import org.apache.parquet.example.data.Group;
import org.apache.parquet.example.data.simple.SimpleGroup;
import org.apache.parquet.format.ColumnChunk;
import org.apache.parquet.format.ColumnMetaData;
import org.apache.parquet.format.DataPageHeaderV2;
import org.apache.parquet.format.FileMetaData;
import org.apache.parquet.format.PageHeader;
import org.apache.parquet.format.Util;
import org.apache.parquet.hadoop.example.ExampleParquetWriter;
import org.apache.parquet.io.LocalOutputFile;
import org.apache.parquet.schema.MessageType;
import org.apache.parquet.schema.MessageTypeParser;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Files whose V2 pages state the number of values as their rows, as Arrow 11 wrote them. */
class ListPageHeaderTest {
  private static final int ROWS = 40_000;
  private static final int SHARDS = 4;
  private static final MessageType SCHEMA =
      MessageTypeParser.parseMessageType("message row { required int64 id; repeated int64 ids; }");

  @TempDir private Path directory;

  @Test
  void every_example_has_the_list_of_its_own_row() throws Exception {
    Path folder = Files.createDirectory(directory.resolve("table"));
    Path file = folder.resolve("part-0.parquet");
    write(file);
    Files.write(file, withWrongRowCounts(Files.readAllBytes(file)));
    ParquetFormat<Boolean> format =
        ParquetFormat.of(List.of("id", "ids"), row -> row.integer("id") == row.integers("ids")[0]);

    List<Boolean> matches = new ArrayList<>();
    try (Environment node = Environment.local(directory.resolve("nodes"), "a").get(0)) {
      for (int shard = 0; shard < SHARDS; shard++) {
        FileBatchOptions options = FileBatchOptions.of(100, SHARDS, 1);
        try (var table = FileBatches.open(node, DataFolder.of(folder), format, options).get()) {
          matches.addAll(table.batch(0, 0, shard, SHARDS));
        }
      }
    }

    assertThat(matches).hasSize(100 * SHARDS).containsOnly(true);
  }

  private static void write(Path file) throws IOException {
    Random random = new Random(1);
    try (var writer =
        ExampleParquetWriter.builder(new LocalOutputFile(file))
            .withConf(new PlainParquetConfiguration())
            .withType(SCHEMA)
            .withWriteMode(CREATE)
            .withWriterVersion(WriterVersion.PARQUET_2_0)
            .withDictionaryEncoding(false)
            .withPageRowCountLimit(1_000)
            .build()) {
      for (int i = 0; i < ROWS; i++) {
        long id = random.nextInt(1 << 24);
        Group row = new SimpleGroup(SCHEMA).append("id", id);
        writer.write(row.append("ids", id).append("ids", id).append("ids", id));
      }
    }
  }

  /** Also removes the page index. The headers keep their lengths, so all offsets stay valid. */
  private static byte[] withWrongRowCounts(byte[] file) throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
    int footerAt = file.length - 8 - bytes.getInt(file.length - 8);
    FileMetaData footer = Util.readFileMetaData(from(file, footerAt));
    for (ColumnChunk chunk : footer.getRow_groups().get(0).getColumns()) {
      chunk.unsetOffset_index_offset();
      chunk.unsetOffset_index_length();
      ColumnMetaData column = chunk.getMeta_data();
      int at = (int) column.getData_page_offset();
      while (at < column.getData_page_offset() + column.getTotal_compressed_size()) {
        PageHeader header = Util.readPageHeader(from(file, at));
        DataPageHeaderV2 page = header.getData_page_header_v2();
        page.setNum_rows(page.getNum_values());
        ByteArrayOutputStream changed = new ByteArrayOutputStream();
        Util.writePageHeader(header, changed);
        bytes.put(at, changed.toByteArray());
        at += changed.size() + header.getCompressed_page_size();
      }
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(file, 0, footerAt);
    Util.writeFileMetaData(footer, out);
    bytes.putInt(file.length - 8, out.size() - footerAt);
    out.write(file, file.length - 8, 8);
    return out.toByteArray();
  }

  private static ByteArrayInputStream from(byte[] file, int offset) {
    return new ByteArrayInputStream(file, offset, file.length - offset);
  }
}
