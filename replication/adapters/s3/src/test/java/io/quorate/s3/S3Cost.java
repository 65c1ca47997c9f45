package io.quorate.s3;

import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.ShardInfo;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.servers.Comparison;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;

/**
 * Compares the archive with the bare client, in turns in one run: {@code mvn -Padapters -pl
 * replication/adapters/s3 -am test -Dtest=S3Cost -Dsurefire.failIfNoSpecifiedTests=false}.
 */
class S3Cost {
  private static final int SHARD_BYTES = 32 << 20;
  private static final int SHARDS = 4;

  private interface Work {
    void run(int shard) throws Exception;
  }

  @Test
  void shards_written_and_read(@TempDir Path directory) throws Exception {
    byte[] bytes = new byte[SHARD_BYTES];
    new Random(1).nextBytes(bytes);
    ShardInfo info = new ShardInfo("w", SHARD_BYTES, 0, "0".repeat(64));
    try (S3Server server = S3Server.start(directory)) {
      S3Archive archive = new S3Archive(server.client(), S3Server.BUCKET, "cost");
      compare(
          server,
          "writes",
          i ->
              server
                  .client()
                  .putObject(
                      put -> put.bucket(S3Server.BUCKET).key("bare/" + i),
                      RequestBody.fromBytes(bytes)),
          i -> {
            // Different bytes each time, since equal ones would not be uploaded again.
            bytes[0]++;
            archive.writeShard(id(i), info, ShardSource.of(bytes));
          });
      compare(
          server,
          "reads",
          i ->
              server
                  .client()
                  .getObjectAsBytes(get -> get.bucket(S3Server.BUCKET).key("bare/" + i))
                  .asByteArrayUnsafe(),
          i -> archive.readShard(id(i), info, OutputStream.nullOutputStream()));
    }
  }

  private static CheckpointId id(int i) {
    return new CheckpointId(i + 1, NodeId.of("cost"));
  }

  private static void compare(S3Server server, String name, Work bare, Work adapter)
      throws Exception {
    new Comparison(server.process(), SHARDS).print(name, () -> turn(bare), () -> turn(adapter));
  }

  private static void turn(Work work) throws Exception {
    for (int i = 0; i < SHARDS; i++) {
      work.run(i);
    }
  }
}
