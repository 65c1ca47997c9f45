package io.quorate.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.delta.DeltaTable;
import io.quorate.parquet.ParquetFormat;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import java.io.IOException;
import java.io.InputStream;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.apache.parquet.example.data.Group;
import org.apache.parquet.example.data.simple.SimpleGroup;
import org.apache.parquet.hadoop.ParquetWriter;
import org.apache.parquet.hadoop.example.ExampleParquetWriter;
import org.apache.parquet.io.LocalOutputFile;
import org.apache.parquet.io.api.Binary;
import org.apache.parquet.schema.MessageType;
import org.apache.parquet.schema.MessageTypeParser;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.SdkResponse;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;

/** Training data in a bucket of a real server. */
class S3FolderTest {
  @TempDir static Path directory;
  private static S3Server server;

  @BeforeAll
  static void startServer() throws Exception {
    server = S3Server.start(directory);
  }

  @AfterAll
  static void stopServer() {
    server.close();
  }

  private static void put(String key, byte[] bytes) {
    server
        .client()
        .putObject(put -> put.bucket(S3Server.BUCKET).key(key), RequestBody.fromBytes(bytes));
  }

  private static DataFolder folder(String name) {
    return S3Folder.of(server.client(), S3Server.BUCKET, name);
  }

  @Test
  void an_epoch_has_each_line_of_the_folder_once(@TempDir Path state) {
    for (String other :
        List.of("days/_SUCCESS", "days/_temporary/0", "days/.hidden", "days-old/0")) {
      put(other, "no number".getBytes(StandardCharsets.UTF_8));
    }
    for (int day = 0; day < 2; day++) {
      put(
          "days/" + day + "/part",
          IntStream.range(day * 30_000, (day + 1) * 30_000)
              .mapToObj(i -> i + "\n")
              .collect(Collectors.joining())
              .getBytes(StandardCharsets.UTF_8));
    }
    try (Environment node = Environment.local(state, "worker").get(0);
        FileBatches<Integer> batches =
            FileBatches.open(
                    node,
                    folder("days"),
                    ExampleFormat.lines(Integer::valueOf),
                    FileBatchOptions.of(20_000, 3, 1))
                .join()) {
      assertThat(
              IntStream.range(0, 3)
                  .boxed()
                  .flatMap(shard -> batches.batch(0, 0, shard, 3).stream())
                  .sorted()
                  .toList())
          .isEqualTo(IntStream.range(0, 60_000).boxed().toList());
    }
  }

  @Test
  void a_job_over_parquet_files_starts_after_their_footers(@TempDir Path local) throws IOException {
    int rows = 2_000;
    long stored = 0;
    for (int part = 0; part < 3; part++) {
      byte[] file = parquet(local.resolve("part-" + part), part * rows, rows);
      put("parquet/part-" + part + ".parquet", file);
      stored += file.length;
    }
    LongAdder fetched = new LongAdder();
    ExecutionInterceptor counter =
        new ExecutionInterceptor() {
          @Override
          public void afterExecution(Context.AfterExecution call, ExecutionAttributes unused) {
            if (call.response() instanceof GetObjectResponse range) {
              fetched.add(range.contentLength());
            }
          }
        };

    try (S3Client client = server.connect(counter);
        Environment node = Environment.local(local, "worker").get(0);
        FileBatches<Long> batches =
            FileBatches.open(
                    node,
                    S3Folder.of(client, S3Server.BUCKET, "parquet"),
                    ParquetFormat.of(List.of("id"), row -> row.integer("id")),
                    FileBatchOptions.of(3_000, 2, 1))
                .join()) {
      assertThat(fetched.sum()).isBetween(1L, stored / 100);
      assertThat(
              IntStream.range(0, 2)
                  .boxed()
                  .flatMap(shard -> batches.batch(0, 0, shard, 2).stream())
                  .sorted()
                  .toList())
          .isEqualTo(LongStream.range(0, 3 * rows).boxed().toList());
      assertThat(fetched.sum()).as("without the column of images").isLessThan(stored / 4);
    }
  }

  private static byte[] parquet(Path file, int firstId, int rows) throws IOException {
    MessageType schema =
        MessageTypeParser.parseMessageType(
            "message rows { required int64 id; required binary image; }");
    SplittableRandom random = new SplittableRandom(firstId);
    try (ParquetWriter<Group> out =
        ExampleParquetWriter.builder(new LocalOutputFile(file))
            .withType(schema)
            .withRowGroupRowCountLimit(700)
            .build()) {
      for (long id = firstId; id < firstId + rows; id++) {
        byte[] image = new byte[2_000];
        random.nextBytes(image);
        out.write(
            new SimpleGroup(schema)
                .append("id", id)
                .append("image", Binary.fromConstantByteArray(image)));
      }
    }
    return Files.readAllBytes(file);
  }

  @Test
  void a_reader_that_seeks_stays_within_one_version_until_the_folder_is_listed_again()
      throws IOException {
    put("versions/file", new byte[] {1, 1});
    DataFolder folder = folder("versions");
    assertThat(folder.open("file", 0).read()).isEqualTo(1);

    put("versions/file", new byte[] {2, 2, 2});

    assertThatThrownBy(() -> folder.open("file", 1).read()).hasMessageContaining("was replaced");
    assertThat(folder.files()).containsExactly("file");
    assertThat(folder.open("file", 0).readAllBytes()).containsExactly(2, 2, 2);
  }

  @Test
  void a_file_is_read_from_any_byte_and_refused_once_it_is_replaced() throws IOException {
    byte[] bytes = new byte[300_000];
    new SplittableRandom(1).nextBytes(bytes);
    put("ranges/file", bytes);
    try (InputStream tail = folder("ranges/").open("file", 1_234);
        InputStream end = folder("ranges").open("file", bytes.length);
        InputStream slow = folder("ranges").open("file", 0)) {
      assertThat(tail.readAllBytes()).isEqualTo(Arrays.copyOfRange(bytes, 1_234, bytes.length));
      assertThat(end.read()).isEqualTo(-1);
      assertThat(slow.read()).isEqualTo(bytes[0] & 0xff);
      put("ranges/file", new byte[bytes.length]);

      assertThatThrownBy(slow::readAllBytes).hasMessageContaining("replaced while it was read");
    }
    assertThatThrownBy(() -> folder("ranges").bytes("none"))
        .hasMessage("s3://checkpoints/ranges/none: no such file or bucket");
  }

  @Test
  void partitions_are_data_and_a_table_with_a_log_is_refused() throws IOException {
    put("logged/_day=1/part", new byte[1]);
    assertThat(folder("logged").files()).containsExactly("_day=1/part");
    assertThat(folder("logged/_day=1").files()).containsExactly("part");

    put("logged/_delta_log/00000000000000000000.json", new byte[1]);
    assertThat(folder("logged").list("_delta_log"))
        .isEqualTo(Map.of("00000000000000000000.json", 1L));
    assertThatThrownBy(folder("logged")::files).hasMessageContaining("Delta Lake");
    assertThatThrownBy(folder("logged/_day=1")::files).hasMessageContaining("Delta Lake");
  }

  @Test
  @Tag("slow")
  void an_epoch_of_many_pages_takes_few_requests_and_fetches_each_byte_once(@TempDir Path local)
      throws IOException {
    int rows = 40_000;
    List<String> columns = IntStream.range(0, 20).mapToObj(i -> "f" + i).toList();
    MessageType schema =
        MessageTypeParser.parseMessageType(
            columns.stream()
                .map(name -> "required int32 " + name + ";")
                .collect(Collectors.joining(" ", "message rows { ", " }")));
    Path file = local.resolve("wide");
    try (ParquetWriter<Group> out =
        ExampleParquetWriter.builder(new LocalOutputFile(file))
            .withType(schema)
            .withPageRowCountLimit(2_000)
            .build()) {
      for (int id = 0; id < rows; id++) {
        Group row = new SimpleGroup(schema);
        for (String column : columns) {
          row.add(column, id);
        }
        out.write(row);
      }
    }
    put("wide/part.parquet", Files.readAllBytes(file));
    LongAdder requests = new LongAdder();
    LongAdder fetched = new LongAdder();
    ExecutionInterceptor counter =
        new ExecutionInterceptor() {
          @Override
          public void afterExecution(Context.AfterExecution call, ExecutionAttributes unused) {
            requests.increment();
            fetched.add(
                call.response() instanceof GetObjectResponse range ? range.contentLength() : 0);
          }
        };

    try (S3Client client = server.connect(counter);
        Environment node = Environment.local(local, "worker").get(0);
        FileBatches<Long> batches =
            FileBatches.open(
                    node,
                    S3Folder.of(client, S3Server.BUCKET, "wide"),
                    ParquetFormat.of(columns, row -> row.integer("f19")),
                    FileBatchOptions.of(rows / 4, 4, 1))
                .join()) {
      assertThat(
              IntStream.range(0, 4)
                  .boxed()
                  .flatMap(shard -> batches.batch(0, 0, shard, 4).stream())
                  .sorted()
                  .toList())
          .isEqualTo(LongStream.range(0, rows).boxed().toList());
      assertThat(requests.sum()).as("requests for 400 pages").isLessThanOrEqualTo(10);
      assertThat(fetched.sum()).isLessThanOrEqualTo(Files.size(file));
    }
  }

  @Test
  void a_delta_table_has_the_rows_of_its_version(@TempDir Path local) throws IOException {
    put("delta/a b.parquet", parquet(local.resolve("first"), 0, 100));
    put("delta/c.parquet", parquet(local.resolve("second"), 100, 50));
    commit(
        0,
        """
        {"protocol": {"minReaderVersion": 1, "minWriterVersion": 2}}
        {"metaData": {"id": "1", "format": {"provider": "parquet", "options": {}}, \
        "schemaString": "{\\"type\\": \\"struct\\", \\"fields\\": [{\\"name\\": \\"id\\", \
        \\"type\\": \\"long\\", \\"nullable\\": true, \\"metadata\\": {}}]}", \
        "partitionColumns": [], "configuration": {}}}
        """
            + action("add", "a%20b.parquet"));
    DeltaTable first = DeltaTable.of(folder("delta"));
    commit(1, action("remove", "a%20b.parquet") + action("add", "c.parquet"));

    assertThat(ids(first, local)).isEqualTo(LongStream.range(0, 100).boxed().toList());
    assertThat(ids(first.atVersion(1), local))
        .isEqualTo(LongStream.range(100, 150).boxed().toList());
  }

  private static void commit(int version, String actions) {
    put(
        "delta/_delta_log/" + "0".repeat(19) + version + ".json",
        actions.getBytes(StandardCharsets.UTF_8));
  }

  private static String action(String kind, String path) {
    return """
    {"%s": {"path": "%s", "partitionValues": {}, "size": 1, "modificationTime": 1, \
    "dataChange": true}}
    """
        .formatted(kind, path);
  }

  private static List<Long> ids(DataFolder table, Path state) {
    ParquetFormat<Long> format = ParquetFormat.of(List.of("id"), row -> row.integer("id"));
    try (Environment node = Environment.local(state, "worker").get(0);
        FileBatches<Long> batches =
            FileBatches.open(node, table, format, FileBatchOptions.of(1_000, 1, 1)).join()) {
      return batches.batch(0, 0, 0, 1).stream().sorted().toList();
    }
  }

  @Test
  @Tag("slow")
  void memory_stays_within_its_limit_at_ten_times_the_size(@TempDir Path local) throws IOException {
    int rows = 5_000;
    byte[] file = parquet(local.resolve("part"), 0, rows);
    put("small/0.parquet", file);
    IntStream.range(0, 10).forEach(part -> put("large/" + part + ".parquet", file));
    long maxBytes = 8_000_000;

    assertThat(retainedBytes("small", rows, maxBytes)).as("10 MB").isLessThan(2 * maxBytes);
    assertThat(retainedBytes("large", 10 * rows, maxBytes)).as("100 MB").isLessThan(2 * maxBytes);
    assertThat(retainedBytes("large", 10 * rows, Long.MAX_VALUE))
        .as("100 MB without a limit")
        .isGreaterThan(2 * maxBytes);
  }

  /** The largest growth of the heap between two steps of an epoch. No thread reads meanwhile. */
  private static long retainedBytes(String table, int rows, long maxBytes) {
    ParquetFormat<byte[]> format = ParquetFormat.of(List.of("image"), row -> row.bytes("image"));
    FileBatchOptions options =
        FileBatchOptions.of(rows / 20, 4, 1).withWindow(500).withMaxBytes(maxBytes);
    try (Simulation sim = Simulation.seeded(1)) {
      Environment node = sim.node(NodeId.of("worker"), environment -> environment).service();
      try (FileBatches<byte[]> batches =
          sim.await(
              FileBatches.open(node, folder(table), format, options), Duration.ofMinutes(1))) {
        long before = usedBytes();
        long most = 0;
        int read = 0;
        for (int step = 0; step < batches.stepsPerEpoch(); step++) {
          for (int shard = 0; shard < 4; shard++) {
            read += batches.batch(0, step, shard, 4).size();
          }
          most = Math.max(most, usedBytes() - before);
        }
        assertThat(read).isEqualTo(rows);
        System.out.printf("%s table, maxBytes %,d: %,d bytes retained%n", table, maxBytes, most);
        return most;
      }
    }
  }

  /** The serial collector removes all garbage only in every fourth full collection. */
  private static long usedBytes() {
    for (int i = 0; i < 4; i++) {
      System.gc();
    }
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  @Test
  void a_single_object_is_a_table() throws IOException {
    put("single/rows.csv", new byte[] {7});
    put("single/rows.csv.old", new byte[] {8});
    DataFolder folder = folder("single/rows.csv");

    assertThat(folder.files()).containsExactly("rows.csv");
    assertThat(folder.open("rows.csv", 0).readAllBytes()).containsExactly(7);
  }

  @Test
  void an_object_that_is_replaced_is_refused_even_after_another_listing(@TempDir Path state)
      throws IOException {
    put("equal/rows", "1\n".getBytes(StandardCharsets.UTF_8));
    DataFolder folder = folder("equal");
    try (Environment node = Environment.local(state, "worker").get(0);
        FileBatches<String> batches =
            FileBatches.open(
                    node, folder, ExampleFormat.lines(line -> line), FileBatchOptions.of(1, 1, 1))
                .join()) {
      put("equal/rows", "2\n".getBytes(StandardCharsets.UTF_8));
      assertThat(folder.files()).containsExactly("rows");

      assertThatThrownBy(() -> batches.batch(0, 0, 0, 1)).hasMessageContaining("other content");
    }
  }

  @Test
  void a_footer_takes_one_request_and_a_short_body_is_requested_again(@TempDir Path local)
      throws IOException {
    put("footer/part.parquet", parquet(local.resolve("part"), 0, 2_000));
    LongAdder requests = new LongAdder();
    ExecutionInterceptor cutter =
        new ExecutionInterceptor() {
          @Override
          public Optional<InputStream> modifyHttpResponseContent(
              Context.ModifyHttpResponse call, ExecutionAttributes unused) {
            requests.increment();
            // The first request is the listing.
            return requests.sum() == 2
                ? Optional.of(InputStream.nullInputStream())
                : call.responseBody();
          }
        };
    try (S3Client client = server.connect(cutter)) {
      DataFolder folder = S3Folder.of(client, S3Server.BUCKET, "footer");

      assertThat(
              ParquetFormat.of(List.of("id"), row -> row.integer("id"))
                  .summarize(folder, folder.files().get(0))
                  .examples())
          .isEqualTo(2_000);
      assertThat(requests.sum()).isEqualTo(3);
    }
  }

  @Test
  void a_list_that_is_cut_without_a_continuation_token_is_refused() {
    put("cut/0", new byte[1]);
    ExecutionInterceptor cutting =
        new ExecutionInterceptor() {
          @Override
          public SdkResponse modifyResponse(
              Context.ModifyResponse context, ExecutionAttributes attributes) {
            return context.response() instanceof ListObjectsV2Response page
                ? page.toBuilder().isTruncated(true).nextContinuationToken(null).build()
                : context.response();
          }
        };
    try (S3Client client = server.connect(cutting)) {
      assertThatThrownBy(S3Folder.of(client, S3Server.BUCKET, "cut")::files)
          .isInstanceOf(IOException.class)
          .hasMessageContaining("the list is incomplete");
    }
  }

  @Test
  void a_single_object_is_found_in_a_bucket_that_lists_only_directories() throws IOException {
    put("express/rows.csv", new byte[3]);
    ExecutionInterceptor directoriesOnly =
        new ExecutionInterceptor() {
          @Override
          public void beforeExecution(
              Context.BeforeExecution context, ExecutionAttributes attributes) {
            if (context.request() instanceof ListObjectsV2Request list) {
              assertThat(list.prefix()).endsWith("/");
            }
          }
        };
    try (S3Client client = server.connect(directoriesOnly)) {
      DataFolder single = S3Folder.of(client, S3Server.BUCKET, "express/rows.csv");

      assertThat(single.files()).containsExactly("rows.csv");
      assertThat(single.bytes("rows.csv")).isEqualTo(3);
    }
  }
}
