package io.quorate.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.storage.NoSpaceException;
import io.quorate.replication.checkpoint.CheckpointArchive;
import io.quorate.replication.checkpoint.CheckpointArchiveConformance;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardInfo;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.servers.TestServer;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.SdkRequest;
import software.amazon.awssdk.core.SdkResponse;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.SdkHttpResponse;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/** Runs against a real server, which is killed, paused, slowed and filled. */
@Timeout(600)
class S3ArchiveTest {
  private static final int PIECE_BYTES = 32 << 20;
  private static final RequestBody CONTROL = RequestBody.fromString("control");

  @TempDir static Path serverDirectory;
  private static S3Server server;
  private static int jobs;

  @TempDir Path directory;

  @BeforeAll
  static void startServer() throws Exception {
    server = S3Server.start(serverDirectory);
  }

  @AfterAll
  static void stopServer() throws Exception {
    server.close();
  }

  private static CheckpointArchive archive(String job) {
    return new S3Archive(server.client(), S3Server.BUCKET, job);
  }

  @Nested
  class Conformance extends CheckpointArchiveConformance {
    @Override
    protected CheckpointArchive open() {
      return archive("conformance/" + jobs++);
    }

    /** More than one piece. */
    @Override
    protected int largeShardBytes() {
      return 40 << 20;
    }
  }

  /** Sees each call of a client before the server does, and may throw instead. */
  private interface Before {
    void call(String method, Object[] arguments);
  }

  private static S3Client watched(Before before) {
    return (S3Client)
        Proxy.newProxyInstance(
            S3Client.class.getClassLoader(),
            new Class<?>[] {S3Client.class},
            (proxy, method, arguments) -> {
              before.call(method.getName(), arguments);
              try {
                return method.invoke(server.client(), arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }

  private static AwsServiceException refusal(int status) {
    return S3Exception.builder().statusCode(status).message("refused by the test").build();
  }

  private static List<String> keysBelow(String prefix) {
    return server
        .client()
        .listObjectsV2(list -> list.bucket(S3Server.BUCKET).prefix(prefix))
        .contents()
        .stream()
        .map(S3Object::key)
        .toList();
  }

  private static ShardInfo writeShard(CheckpointArchive archive, CheckpointId id) throws Exception {
    ShardInfo shard = new ShardInfo("w", 1, 0, "0".repeat(64));
    archive.writeShard(id, shard, ShardSource.of(new byte[1]));
    return shard;
  }

  @Test
  void a_missing_object_differs_from_a_refusal_even_without_the_right_to_list_everything()
      throws Exception {
    CheckpointId id = new CheckpointId(1, NodeId.of("n"));
    ShardInfo shard = new ShardInfo("w", 1, 0, "0".repeat(64));
    CheckpointArchive full = archive("missing");
    CheckpointArchive limited =
        new S3Archive(
            watched((method, arguments) -> {
              if (method.equals("getObjectAsBytes")) {
                throw refusal(403);
              }
            }),
            S3Server.BUCKET,
            "missing");
    for (CheckpointArchive each : List.of(full, limited)) {
      assertThatThrownBy(() -> each.readManifest(id))
          .isInstanceOf(FileNotFoundException.class)
          .hasMessageContaining("missing/manifests/" + id);
      assertThatThrownBy(() -> each.readShard(id, shard, OutputStream.nullOutputStream()))
          .isInstanceOf(FileNotFoundException.class);
    }

    full.writeManifest(id, new byte[1]);
    assertThatThrownBy(() -> limited.readManifest(id))
        .isExactlyInstanceOf(IOException.class)
        .hasMessageContaining("refused by the test");
    assertThatThrownBy(() -> new S3Archive(server.client(), "no-bucket", "a").readManifest(id))
        .isExactlyInstanceOf(IOException.class);
  }

  @Test
  void every_call_of_a_closed_client_says_that_it_is_closed() {
    S3Client closed = server.connect(new ExecutionInterceptor() {});
    closed.close();
    CheckpointArchive archive = new S3Archive(closed, S3Server.BUCKET, "closed");
    CheckpointId id = new CheckpointId(1, NodeId.of("n"));
    List<ThrowingCallable> calls =
        List.of(
            archive::list,
            archive::deleteUnfinished,
            () -> archive.delete(id),
            () -> archive.readManifest(id),
            () -> archive.writeManifest(id, new byte[1]),
            () -> writeShard(archive, id));

    assertThat(calls)
        .allSatisfy(call ->
            assertThatThrownBy(call)
                .isExactlyInstanceOf(IOException.class)
                .hasMessageContaining("the S3 client is closed"));
  }

  @Test
  void objects_are_deleted_one_by_one_if_a_bulk_deletion_is_refused() throws Exception {
    CheckpointArchive archive =
        new S3Archive(
            watched((method, arguments) -> {
              if (method.equals("deleteObjects")) {
                throw refusal(400);
              }
            }),
            S3Server.BUCKET,
            "one-by-one");
    CheckpointId id = new CheckpointId(1, NodeId.of("n"));
    writeShard(archive, id);
    archive.writeManifest(id, new byte[1]);

    archive.delete(id);

    assertThat(keysBelow("one-by-one/")).isEmpty();
  }

  @Test
  void only_old_shards_without_a_manifest_are_deleted_as_unfinished() throws Exception {
    CheckpointArchive archive = archive("unfinished");
    CheckpointId finished = new CheckpointId(1, NodeId.of("n"));
    writeShard(archive, finished);
    archive.writeManifest(finished, new byte[1]);
    writeShard(archive, new CheckpointId(2, NodeId.of("n")));
    server
        .client()
        .putObject(put -> put.bucket(S3Server.BUCKET).key("unfinished/shards/other/x"), CONTROL);

    archive.deleteUnfinished();
    assertThat(keysBelow("unfinished/shards/")).hasSize(3);

    try (S3Client later = daysLater(3)) {
      new S3Archive(later, S3Server.BUCKET, "unfinished").deleteUnfinished();
    }
    assertThat(keysBelow("unfinished/shards/"))
        .hasSize(2)
        .allMatch(key -> key.contains("/other/") || key.contains("/" + finished + "/"));
  }

  @Test
  void a_full_bucket_loses_replaced_uploads_at_once_and_those_of_other_nodes_when_they_stall()
      throws Exception {
    CheckpointArchive archive = archive("crowded");
    CheckpointId finished = new CheckpointId(1, NodeId.of("n"));
    CheckpointId refused = new CheckpointId(4, NodeId.of("n"));
    writeShard(archive, finished);
    archive.writeManifest(finished, new byte[1]);
    writeShard(archive, new CheckpointId(2, NodeId.of("n")));
    writeShard(archive, new CheckpointId(3, NodeId.of("other")));
    writeShard(archive, refused);

    archive.deleteUnfinishedExcept(refused);
    assertThat(keysBelow("crowded/shards/")).hasSize(3).noneMatch(key -> key.contains("2-n/"));

    try (S3Client later = daysLater(1)) {
      new S3Archive(later, S3Server.BUCKET, "crowded").deleteUnfinishedExcept(refused);
    }
    assertThat(keysBelow("crowded/shards/")).hasSize(2).allMatch(key -> key.contains("-n/"));
  }

  @Test
  void an_exceeded_quota_differs_from_other_refusals() {
    assertThatThrownBy(writeRefusedWith(403, "QuotaExceeded"))
        .hasCauseInstanceOf(NoSpaceException.class);
    assertThatThrownBy(writeRefusedWith(507, null)).hasCauseInstanceOf(NoSpaceException.class);
    assertThatThrownBy(writeRefusedWith(403, "AccessDenied")).hasCauseInstanceOf(S3Exception.class);
  }

  @Test
  void a_refusal_without_a_reason_is_explained_by_the_upload_of_an_empty_object() {
    assertThatThrownBy(writeRefusedSilently("request", false))
        .hasCauseInstanceOf(NoSpaceException.class)
        .hasMessageContaining("check its quota");
    assertThatThrownBy(writeRefusedSilently("request", true))
        .hasCauseInstanceOf(S3Exception.class)
        .hasMessageContaining("refused by the test");
    // A proxy's refusal of large requests must not cause deletions.
    assertThatThrownBy(writeRefusedSilently(null, false)).hasCauseInstanceOf(S3Exception.class);
  }

  @Test
  void a_single_refusal_without_a_reason_does_not_count_as_a_full_bucket() throws Exception {
    int[] puts = {0};
    S3Client refusingOnce =
        watched((method, arguments) -> {
          if (method.equals("putObject") && puts[0]++ == 0) {
            throw S3Exception.builder().statusCode(400).requestId("request").build();
          }
        });
    CheckpointArchive archive = new S3Archive(refusingOnce, S3Server.BUCKET, "refused-once");
    writeShard(archive, new CheckpointId(1, NodeId.of("n")));

    assertThat(keysBelow("refused-once/shards/000000000001-n/w")).hasSize(1);
  }

  @Test
  void an_upload_that_is_cut_off_names_the_likely_causes_and_does_not_count_as_a_full_bucket() {
    S3Client cut =
        watched((method, arguments) -> {
          throw SdkClientException.create("no answer", new IOException("broken pipe"));
        });
    CheckpointArchive archive = new S3Archive(cut, S3Server.BUCKET, "cut");

    assertThatThrownBy(() -> writeShard(archive, new CheckpointId(1, NodeId.of("n"))))
        .isExactlyInstanceOf(IOException.class)
        .hasMessageContaining("free space");
  }

  @Test
  void a_refusal_of_large_requests_names_the_size_that_a_proxy_must_accept() {
    assertThatThrownBy(writeRefusedWith(413, null))
        .hasCauseInstanceOf(S3Exception.class)
        .hasMessageContaining("33 MiB");
  }

  @Test
  void a_list_that_is_answered_like_a_missing_object_points_to_the_endpoint() {
    AwsErrorDetails details = AwsErrorDetails.builder().errorCode("NoSuchKey").build();
    S3Client refusing =
        watched((method, arguments) -> {
          throw S3Exception.builder().statusCode(404).awsErrorDetails(details).build();
        });

    assertThatThrownBy(new S3Archive(refusing, S3Server.BUCKET, "endpoint")::list)
        .isExactlyInstanceOf(IOException.class)
        .hasMessageContaining("endpoint does not contain the bucket");
  }

  @Test
  void a_path_is_not_accepted_as_a_bucket() {
    for (String bucket : List.of("", "s3://models", "models/", "models/letters")) {
      assertThatThrownBy(() -> new S3Archive(server.client(), bucket, "job"))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining('"' + bucket + '"');
    }
    new S3Archive(server.client(), "arn:aws:s3:us-east-1:123456789012:accesspoint/a", "job");
  }

  @Test
  void a_repair_replaces_pieces_even_if_the_server_reports_the_right_checksum() throws Exception {
    List<String> calls = new ArrayList<>();
    CheckpointArchive archive =
        new S3Archive(watched((method, arguments) -> calls.add(method)), S3Server.BUCKET, "repair");
    CheckpointId id = new CheckpointId(1, NodeId.of("n"));
    writeShard(archive, id);
    archive.writeManifest(id, new byte[1]);
    calls.clear();
    writeShard(archive, id);

    assertThat(calls).contains("putObject");
  }

  private static ThrowingCallable writeRefusedSilently(String requestId, boolean refusesEmpty) {
    S3Client refusing =
        watched((method, arguments) -> {
          if (!method.equals("putObject")) {
            return;
          }
          if (((RequestBody) arguments[1]).optionalContentLength().orElseThrow() > 0) {
            throw S3Exception.builder().statusCode(400).requestId(requestId).build();
          } else if (refusesEmpty) {
            throw refusal(403);
          }
        });
    CheckpointArchive archive = new S3Archive(refusing, S3Server.BUCKET, "silent");
    return () -> writeShard(archive, new CheckpointId(1, NodeId.of("n")));
  }

  private static ThrowingCallable writeRefusedWith(int status, String code) {
    AwsErrorDetails details = AwsErrorDetails.builder().errorCode(code).build();
    S3Client refusing =
        watched((method, arguments) -> {
          throw S3Exception.builder().statusCode(status).awsErrorDetails(details).build();
        });
    CheckpointArchive archive = new S3Archive(refusing, S3Server.BUCKET, "quota");
    return () -> writeShard(archive, new CheckpointId(1, NodeId.of("n")));
  }

  /** A client whose server sends a later date than it sets on objects. */
  private static S3Client daysLater(int days) {
    return server.connect(
        new ExecutionInterceptor() {
          @Override
          public SdkHttpResponse modifyHttpResponse(
              Context.ModifyHttpResponse context, ExecutionAttributes attributes) {
            String date =
                DateTimeFormatter.RFC_1123_DATE_TIME.format(
                    ZonedDateTime.now(ZoneOffset.UTC).plusDays(days));
            return context.httpResponse().toBuilder().putHeader("Date", date).build();
          }
        });
  }

  @Test
  void a_shard_that_broke_off_is_written_from_there_on_and_a_damaged_piece_again()
      throws Exception {
    byte[] bytes = new byte[PIECE_BYTES * 2 + 5];
    new Random(1).nextBytes(bytes);
    byte[] damaged = bytes.clone();
    damaged[PIECE_BYTES + 1]++;
    ShardInfo shard = new ShardInfo("w", bytes.length, 0, "0".repeat(64));
    CheckpointId id = new CheckpointId(1, NodeId.of("n"));
    List<Long> puts = new ArrayList<>();
    S3Client noting =
        watched((method, arguments) -> {
          if (method.equals("putObject")) {
            puts.add(((RequestBody) arguments[1]).optionalContentLength().orElseThrow());
          }
        });
    CheckpointArchive archive = new S3Archive(noting, S3Server.BUCKET, "broken-off");
    ShardSource breaksOff =
        out -> {
          out.write(damaged, 0, PIECE_BYTES * 2);
          throw new IOException("damaged");
        };

    assertThatThrownBy(() -> archive.writeShard(id, shard, breaksOff)).hasMessage("damaged");
    archive.writeShard(id, shard, ShardSource.of(bytes));
    archive.writeShard(id, shard, ShardSource.of(bytes));

    assertThat(puts)
        .containsExactly((long) PIECE_BYTES, (long) PIECE_BYTES, (long) PIECE_BYTES, 5L);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    archive.readShard(id, shard, out);
    assertThat(out.toByteArray()).isEqualTo(bytes);
  }

  @Test
  void an_upload_resumes_even_if_the_server_reports_no_checksums() throws Exception {
    List<String> requests = new ArrayList<>();
    ExecutionInterceptor withoutChecksums =
        new ExecutionInterceptor() {
          @Override
          public SdkHttpResponse modifyHttpResponse(
              Context.ModifyHttpResponse context, ExecutionAttributes attributes) {
            requests.add(context.httpRequest().method().name());
            return context.httpResponse().toBuilder().removeHeader("x-amz-checksum-crc32").build();
          }
        };
    try (S3Client client = server.connect(withoutChecksums)) {
      CheckpointArchive archive = new S3Archive(client, S3Server.BUCKET, "etag");
      CheckpointId id = new CheckpointId(1, NodeId.of("n"));
      ShardInfo shard = writeShard(archive, id);
      writeShard(archive, id);
      assertThat(requests).containsOnlyOnce("PUT");

      requests.clear();
      archive.writeShard(id, shard, ShardSource.of(new byte[] {99}));
      assertThat(requests).containsOnlyOnce("PUT");
    }
  }

  private Environment node(String disk) {
    return Environment.real(
        EnvironmentOptions.of(NodeId.of("trainer"), "test")
            .withDataDirectory(directory.resolve(disk)));
  }

  private static CheckpointStore open(Environment environment, String job) {
    return CheckpointStore.open(environment, CheckpointOptions.in("checkpoints"), archive(job));
  }

  private static CompletableFuture<CheckpointInfo> save(CheckpointStore store, int step)
      throws Exception {
    CompletableFuture<CheckpointInfo> archived = new CompletableFuture<>();
    store
        .save(
            step,
            Map.of(),
            Map.of("w", ShardSource.of(new byte[] {(byte) step})),
            new SaveProgress() {
              @Override
              public void archived(CheckpointInfo info) {
                archived.complete(info);
              }
            })
        .get(60, TimeUnit.SECONDS);
    return archived;
  }

  private static int stepOf(CheckpointStore store) throws Exception {
    CheckpointInfo newest = store.latest().get(60, TimeUnit.SECONDS).orElseThrow();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    store.read(newest, "w", out).get(60, TimeUnit.SECONDS);
    assertThat(out.toByteArray()).containsExactly((byte) newest.step());
    return (int) newest.step();
  }

  @Test
  void a_machine_that_lost_its_disk_goes_on_from_the_bucket() throws Exception {
    try (Environment lost = node("lost")) {
      save(open(lost, "moved"), 7).get(60, TimeUnit.SECONDS);
    }
    try (Environment anew = node("anew")) {
      CheckpointStore store = open(anew, "moved");
      assertThat(stepOf(store)).isEqualTo(7);
      save(store, 8).get(60, TimeUnit.SECONDS);
    }
    try (Environment reader = node("reader")) {
      assertThat(stepOf(open(reader, "moved"))).isEqualTo(8);
    }
  }

  /** The example in the manual. */
  @Test
  void a_store_with_an_archive_saves_locally_first() throws Exception {
    S3Client client = server.client();
    try (Environment environment = node("readme")) {
      CheckpointArchive archive = new S3Archive(client, "checkpoints", "models/letters");
      CheckpointStore checkpoints =
          CheckpointStore.open(environment, CheckpointOptions.in("letters"), archive);
      save(checkpoints, 1).get(60, TimeUnit.SECONDS);
      assertThat(archive.list()).hasSize(1);
    }
  }

  /** Two machines that both consider themselves the trainer. */
  @Test
  void of_two_writers_with_one_name_no_checkpoint_mixes() throws Exception {
    try (Environment one = node("one");
        Environment other = node("other")) {
      CheckpointStore first = open(one, "mixed");
      CheckpointStore second = open(other, "mixed");
      CompletableFuture<CheckpointInfo> ofFirst = save(first, 1);
      CompletableFuture<CheckpointInfo> ofSecond = save(second, 2);
      CompletableFuture.anyOf(ofFirst, ofSecond).get(60, TimeUnit.SECONDS);

      try (Environment reader = node("reader")) {
        assertThat(stepOf(open(reader, "mixed"))).isBetween(1, 2);
      }
    }
  }

  /** A fault of the server, and the end of the fault. */
  private interface Fault {
    void happen(TestServer server) throws Exception;
  }

  private void savesGoOnWhile(String job, Fault begins, Fault ends) throws Exception {
    try (S3Client client = server.connect(Duration.ofSeconds(5));
        Environment node = node(job)) {
      CheckpointArchive archive = new S3Archive(client, S3Server.BUCKET, job);
      CheckpointStore store =
          CheckpointStore.open(node, CheckpointOptions.in("checkpoints"), archive);
      save(store, 1).get(60, TimeUnit.SECONDS);
      begins.happen(server.process());
      CompletableFuture<CheckpointInfo> archived;
      try {
        // Completes once the checkpoint is on this node's disk.
        archived = save(store, 2);
        // The control: the fault is active, and prevents the upload to the bucket.
        assertThatThrownBy(
                () -> client.putObject(put -> put.bucket(S3Server.BUCKET).key(job), CONTROL))
            .isInstanceOf(SdkException.class);
        assertThat(archived).isNotDone();
      } finally {
        ends.happen(server.process());
      }
      archived.get(240, TimeUnit.SECONDS);
    }
    try (Environment reader = node("reader-" + job)) {
      assertThat(stepOf(open(reader, job))).isEqualTo(2);
    }
  }

  @Test
  void while_the_server_is_gone_saves_go_on_and_it_has_them_once_it_is_back() throws Exception {
    savesGoOnWhile("killed", TestServer::kill, TestServer::restart);
  }

  @Test
  void while_the_server_hangs_saves_go_on_and_it_has_them_once_it_answers() throws Exception {
    savesGoOnWhile("paused", TestServer::pause, TestServer::resume);
  }

  @Test
  void while_the_servers_disk_is_full_saves_go_on_and_it_has_them_once_there_is_room()
      throws Exception {
    savesGoOnWhile("full", TestServer::fill, TestServer::makeRoom);
  }

  @Test
  void a_slow_server_gets_the_newest_checkpoint_whole() throws Exception {
    try (Environment node = node("slow")) {
      CheckpointStore store = open(node, "slow");
      server.process().slow();
      try {
        save(store, 1);
        save(store, 2);
        save(store, 3).get(120, TimeUnit.SECONDS);
      } finally {
        server.process().atFullSpeed();
      }
    }
    try (Environment reader = node("reader-slow")) {
      assertThat(stepOf(open(reader, "slow"))).isEqualTo(3);
    }
  }

  /** A newer checkpoint may exist, and must not be overwritten. */
  @Test
  void what_is_newest_is_not_guessed_while_the_server_is_gone() throws Exception {
    try (Environment node = node("guess")) {
      CheckpointStore store = open(node, "guess");
      save(store, 1).get(60, TimeUnit.SECONDS);
      server.process().kill();
      try {
        assertThatThrownBy(() -> store.latest().get(60, TimeUnit.SECONDS))
            .hasCauseInstanceOf(RefusedException.class);
      } finally {
        server.process().restart();
      }
      assertThat(stepOf(store)).isEqualTo(1);
    }
  }

  @Test
  void a_web_page_is_not_taken_for_an_empty_bucket() {
    ExecutionInterceptor console =
        new ExecutionInterceptor() {
          @Override
          public Optional<InputStream> modifyHttpResponseContent(
              Context.ModifyHttpResponse context, ExecutionAttributes attributes) {
            return Optional.of(
                new ByteArrayInputStream(
                    "<html><body>Log in</body></html>".getBytes(StandardCharsets.UTF_8)));
          }
        };
    try (S3Client client = server.connect(console)) {
      assertThatThrownBy(new S3Archive(client, S3Server.BUCKET, "console")::list)
          .isInstanceOf(IOException.class)
          .hasMessageContainingAll("bucket checkpoints", "endpoint");
    }
  }

  @Test
  void a_failure_of_the_credentials_is_named() {
    S3Client client =
        watched((method, arguments) -> {
          throw new IllegalStateException("token file is missing");
        });

    assertThatThrownBy(new S3Archive(client, S3Server.BUCKET, "token")::list)
        .hasMessageContaining("token file is missing");
  }

  @Test
  void an_upload_is_repeated_even_if_the_dates_of_the_server_are_unusable() throws Exception {
    repeatUpload("Fri, 25 Dec 2026 22:19:18 UTC", "Server");
    repeatUpload("Fri, 25 Dec 2026 22:19:18 GMT", "Last-Modified");
  }

  private static void repeatUpload(String date, String omitted) throws Exception {
    ExecutionInterceptor utc =
        new ExecutionInterceptor() {
          @Override
          public SdkHttpResponse modifyHttpResponse(
              Context.ModifyHttpResponse context, ExecutionAttributes attributes) {
            return context.httpResponse().toBuilder()
                .putHeader("Date", date)
                .removeHeader(omitted)
                .build();
          }
        };
    try (S3Client client = server.connect(utc)) {
      CheckpointArchive archive = new S3Archive(client, S3Server.BUCKET, "date");
      CheckpointId id = new CheckpointId(1, NodeId.of("n"));

      writeShard(archive, id);
      writeShard(archive, id);
    }

    assertThat(keysBelow("date/shards/")).hasSize(1);
  }

  @Test
  void status_404_without_an_error_code_means_that_an_object_is_missing() throws Exception {
    S3Client gateway =
        watched((method, arguments) -> {
          if (method.equals("getObjectAsBytes") || method.equals("deleteObject")) {
            throw refusal(404);
          }
        });
    CheckpointArchive archive = new S3Archive(gateway, S3Server.BUCKET, "gateway");
    CheckpointId id = new CheckpointId(1, NodeId.of("n"));

    archive.delete(id);

    assertThatThrownBy(() -> archive.readManifest(id)).isInstanceOf(FileNotFoundException.class);
  }

  @Test
  void a_list_that_cannot_be_continued_is_not_taken_for_complete() {
    refusesTruncatedList(null);
    refusesTruncatedList("");
    refusesTruncatedList("repeated");
  }

  private static void refusesTruncatedList(String token) {
    ExecutionInterceptor truncating =
        new ExecutionInterceptor() {
          @Override
          public SdkRequest modifyRequest(
              Context.ModifyRequest context, ExecutionAttributes attributes) {
            return ((ListObjectsV2Request) context.request())
                .toBuilder().continuationToken(null).build();
          }

          @Override
          public SdkResponse modifyResponse(
              Context.ModifyResponse context, ExecutionAttributes attributes) {
            return ((ListObjectsV2Response) context.response())
                .toBuilder().isTruncated(true).nextContinuationToken(token).build();
          }
        };
    try (S3Client client = server.connect(truncating)) {
      assertThatThrownBy(new S3Archive(client, S3Server.BUCKET, "truncated")::list)
          .hasMessageContaining("ListObjectsV2");
    }
  }

  @Test
  void keys_that_a_server_lists_outside_the_prefix_are_neither_read_nor_deleted() throws Exception {
    ExecutionInterceptor wide =
        new ExecutionInterceptor() {
          @Override
          public SdkRequest modifyRequest(
              Context.ModifyRequest context, ExecutionAttributes attributes) {
            return context.request() instanceof ListObjectsV2Request list
                ? list.toBuilder().prefix("wide/").build()
                : context.request();
          }
        };
    server.client().putObject(put -> put.bucket(S3Server.BUCKET).key("wide/a/b"), CONTROL);
    try (S3Client client = server.connect(wide)) {
      CheckpointArchive archive = new S3Archive(client, S3Server.BUCKET, "wide");
      archive.delete(new CheckpointId(1, NodeId.of("n")));
      archive.deleteUnfinished();

      assertThat(archive.list()).isEmpty();
    }
    assertThat(keysBelow("wide/")).containsExactly("wide/a/b");
  }

  @Test
  void old_shards_stay_if_a_list_omits_their_manifest() throws Exception {
    CheckpointId id = new CheckpointId(1, NodeId.of("n"));
    writeShard(archive("omitted"), id);
    archive("omitted").writeManifest(id, new byte[1]);
    ExecutionInterceptor omitting =
        new ExecutionInterceptor() {
          @Override
          public SdkResponse modifyResponse(
              Context.ModifyResponse context, ExecutionAttributes attributes) {
            if (!(context.response() instanceof ListObjectsV2Response page)) {
              return context.response();
            }
            List<S3Object> oldShards =
                page.contents().stream()
                    .filter(object -> object.key().contains("/shards/"))
                    .map(object -> object.toBuilder().lastModified(Instant.EPOCH).build())
                    .toList();
            return page.toBuilder().contents(oldShards).build();
          }
        };
    try (S3Client client = server.connect(omitting)) {
      new S3Archive(client, S3Server.BUCKET, "omitted").deleteUnfinished();
    }

    assertThat(keysBelow("omitted/shards/")).hasSize(1);
  }

  @Test
  void shards_of_a_running_upload_stay_if_a_list_omits_them_once() throws Exception {
    writeShard(archive("running"), new CheckpointId(1, NodeId.of("n")));
    ExecutionInterceptor lagging =
        new ExecutionInterceptor() {
          private boolean hasOmitted;

          @Override
          public SdkResponse modifyResponse(
              Context.ModifyResponse context, ExecutionAttributes attributes) {
            if (!hasOmitted
                && context.response() instanceof ListObjectsV2Response page
                && !page.contents().isEmpty()
                && page.prefix().endsWith("-n/")) {
              hasOmitted = true;
              return page.toBuilder().contents(List.of()).build();
            }
            return context.response();
          }
        };
    try (S3Client client = server.connect(lagging)) {
      new S3Archive(client, S3Server.BUCKET, "running").deleteUnfinished();
    }

    assertThat(keysBelow("running/shards/")).hasSize(1);
  }

  @Test
  void the_listed_folder_of_a_deleted_checkpoint_is_examined_once() throws Exception {
    String folder = "versions/shards/" + new CheckpointId(1, NodeId.of("n")) + "/";
    List<String> listed = new ArrayList<>();
    ExecutionInterceptor versioned =
        new ExecutionInterceptor() {
          @Override
          public SdkResponse modifyResponse(
              Context.ModifyResponse context, ExecutionAttributes attributes) {
            ListObjectsV2Request request = (ListObjectsV2Request) context.request();
            listed.add(request.prefix());
            return request.delimiter() == null
                ? context.response()
                : ((ListObjectsV2Response) context.response())
                    .toBuilder()
                        .commonPrefixes(CommonPrefix.builder().prefix(folder).build())
                        .build();
          }
        };
    try (S3Client client = server.connect(versioned)) {
      CheckpointArchive archive = new S3Archive(client, S3Server.BUCKET, "versions");
      archive.deleteUnfinished();
      archive.deleteUnfinished();
    }

    assertThat(listed).containsOnlyOnce(folder);
  }
}
