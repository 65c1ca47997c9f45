package io.quorate.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;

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
}
