package io.quorate.s3;

import io.quorate.core.storage.NoSpaceException;
import io.quorate.replication.checkpoint.CheckpointArchive;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.ShardInfo;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.ByteArrayInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.S3Error;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.services.s3.model.S3Response;

/**
 * Stores checkpoints in an S3 bucket.
 *
 * <pre>
 * PREFIX/manifests/ID            put last, with {@code If-None-Match: *}: of two writers one wins
 * PREFIX/shards/ID/NAME-SHA/N    pieces of 32 MiB; SHA are the first 16 digits of the shard's SHA-256
 * PREFIX/shards/ID/probe         empty; written to learn why a piece was refused
 * </pre>
 *
 * <p>The caller builds and closes the client, and configures its retries, time-outs, encryption and
 * credentials. The bucket must support conditional writes, as AWS does. Shards without a manifest
 * are deleted after two days. Thread-safe.
 *
 * <p>An upload resumes at the first missing piece, and counts as archived once its manifest was
 * read back intact. Until the bucket has answered once, a save takes its id from the clock.
 *
 * <p>A failed upload is retried until a newer save replaces it. A closing cluster waits up to an
 * hour for the uploads that are due, unless they stall for 30 s or fail six times in a row. The
 * store's own {@code close} gives a transfer two seconds, and the upload continues when the store
 * is opened again. A writer that is {@code keepLast} checkpoints behind another loses its upload.
 * Damage after the first {@code whenArchived()} goes unnoticed until a download.
 *
 * <p>If the client's retries are exhausted during a download, {@code latest()} fails and the next
 * call starts over, so allow more retries on an unreliable link. If the server permanently refuses
 * to read a checkpoint, delete its manifest to use an older one.
 *
 * <p>Pins are small shards with names such as {@code quorate-pin-1-1}, so any {@code
 * CheckpointArchive} stores them. Without the right {@code s3:DeleteObject}, old checkpoints stay,
 * with a warning. If the server reports a full bucket, unfinished uploads are deleted, and then the
 * oldest checkpoint every five minutes, but never the newest intact one or pinned ones. MinIO with
 * a full disk only closes the connection.
 *
 * <p>The adapter is tested with S3Mock 5.2.3, MinIO 2025-01-20 and SeaweedFS 4.18. The SDK's {@code
 * url-connection-client}, {@code apache-client} and {@code apache5-client} all work.
 */
public final class S3Archive implements CheckpointArchive {
  private static final int PIECE_BYTES = 32 << 20;
  private static final int SHA_DIGITS = 16;

  /** The most objects that one request may delete. */
  private static final int MAX_DELETED = 1_000;

  private static final String PROBE = "/probe";

  private static final int FORBIDDEN = 403;
  private static final int NOT_FOUND = 404;
  private static final int PRECONDITION_FAILED = 412;

  /** Objects older than this are uploaded again, since they may be deleted as unfinished. */
  private static final Duration FRESH = Duration.ofDays(1);

  /** Age of the newest piece from which a checkpoint without a manifest is deleted. */
  private static final Duration ABANDONED = Duration.ofDays(2);

  /** Replaces {@link #ABANDONED} in a full bucket. */
  private static final Duration STALLED = Duration.ofHours(1);

  private final S3Client client;
  private final String bucket;
  private final String manifests;
  private final String shards;

  /** Folders without objects. MinIO lists those of deleted checkpoints in a versioned bucket. */
  private final Set<CheckpointId> emptyFolders = new ConcurrentSkipListSet<>();

  /**
   * Stores checkpoints below {@code prefix}.
   *
   * @param bucket a bucket's name, or the ARN of an access point
   * @param prefix identifies one training job, such as {@code "models/letters"}; without a trailing
   *     slash
   */
  public S3Archive(S3Client client, String bucket, String prefix) {
    if (bucket.isEmpty() || (bucket.contains("/") && !bucket.startsWith("arn:"))) {
      throw new IllegalArgumentException(
          "bucket must be a name without \"s3://\" and slashes, or an ARN, was \"" + bucket + "\"");
    }
    if (prefix.isEmpty() || prefix.startsWith("/") || prefix.endsWith("/")) {
      throw new IllegalArgumentException(
          "prefix must neither be empty nor begin or end with a slash, was \"" + prefix + "\"");
    }
    this.client = client;
    this.bucket = bucket;
    this.manifests = prefix + "/manifests/";
    this.shards = prefix + "/shards/";
  }

  /**
   * Sends a request. A closed client and some providers of credentials throw unchecked exceptions
   * of the JDK.
   */
  private static <T> T send(Supplier<T> request) {
    try {
      return request.get();
    } catch (RejectedExecutionException | IllegalStateException e) {
      throw SdkClientException.create("the S3 client is closed or misconfigured: " + e, e);
    }
  }

  /** Converts the client's exceptions, which are unchecked and do not name the operation. */
  private IOException failure(String what, SdkException cause) {
    return new IOException(
        "S3 cannot " + what + " in bucket " + bucket + ": " + cause.getMessage(), cause);
  }

  private IOException failure(String what, SdkException cause, String remedy) {
    return new IOException(failure(what, cause).getMessage() + "; " + remedy, cause);
  }

  private IOException writeFailure(String what, SdkException cause) {
    IOException failure = failure(what, cause);
    return cause instanceof S3Exception refused && S3FailureClassifier.isFull(refused)
        ? full(failure.getMessage(), cause)
        : failure;
  }

  private static IOException full(String message, SdkException cause) {
    return new IOException(message, new NoSpaceException(message, cause));
  }

  @Override
  public boolean isThreadSafe() {
    return true;
  }

  @Override
  public List<CheckpointId> list() throws IOException {
    return idsOf(keysBelow(manifests).stream().map(key -> key.substring(manifests.length())));
  }

  /** Skips other names: they belong to other programs. */
  private static List<CheckpointId> idsOf(Stream<String> names) {
    List<CheckpointId> ids = new ArrayList<>();
    names.forEach(name -> {
      try {
        ids.add(CheckpointId.parse(name));
      } catch (IllegalArgumentException e) {
        return;
      }
    });
    return ids;
  }

  private List<String> keysBelow(String prefix) throws IOException {
    return pages(prefix, list -> {}).stream()
        .flatMap(page -> page.contents().stream())
        .map(S3Object::key)
        // A server that ignores the prefix must not cause the deletion of other objects.
        .filter(key -> key.startsWith(prefix))
        .toList();
  }

  private List<ListObjectsV2Response> pages(
      String prefix, Consumer<ListObjectsV2Request.Builder> settings) throws IOException {
    Consumer<ListObjectsV2Request.Builder> request =
        list -> settings.accept(list.bucket(bucket).prefix(prefix));
    try {
      return send(() -> S3Lister.pages(client, request).toList());
    } catch (SdkException e) {
      if (S3FailureClassifier.isMissingKey(e)) {
        throw failure("list " + prefix, e, "check that the endpoint does not contain the bucket");
      }
      throw failure("list " + prefix, e);
    }
  }

  private String pieceKey(CheckpointId id, ShardInfo shard, int index) {
    String sha = shard.sha256().substring(0, SHA_DIGITS);
    return shards
        + id
        + "/"
        + shard.name()
        + "-"
        + sha
        + "/"
        + String.format(Locale.ROOT, "%06d", index);
  }

  @Override
  public void writeShard(CheckpointId id, ShardInfo shard, ShardSource source) throws IOException {
    int pieceBytes = (int) Math.max(1, Math.min(PIECE_BYTES, shard.bytes()));
    // Pieces are uploaded in order: after the first missing one there are no others.
    boolean[] mayBeThere = {true};
    PieceUploadStream out =
        new PieceUploadStream(
            pieceBytes,
            (index, piece, length) -> {
              String key = pieceKey(id, shard, index);
              mayBeThere[0] = mayBeThere[0] && isThere(key, piece, length);
              if (mayBeThere[0] && index == 0 && hasManifest(id)) {
                // A repair. The server may still report the checksum of a piece that it has lost.
                mayBeThere[0] = false;
              }
              if (!mayBeThere[0]) {
                putPiece(id, key, bodyOf(piece, length));
              }
            });
    source.writeTo(out);
    out.finish();
  }

  private void putPiece(CheckpointId id, String key, RequestBody body) throws IOException {
    if (put(key, key, body).isEmpty()) {
      return;
    }
    // The refusal of an empty object has a reason. If there is none, only the size was refused,
    // unless the cause was temporary.
    Optional<S3Exception> refusal = put(key, shards + id + PROBE, RequestBody.empty());
    if (refusal.isPresent()) {
      throw failure("put " + key, refusal.get());
    }
    refusal = put(key, key, body);
    if (refusal.isPresent()) {
      throw full(
          "bucket " + bucket + " accepts an empty object but not " + key + "; check its quota",
          refusal.get());
    }
  }

  /** Returns a refusal that lacks its reason, and throws all other failures for {@code piece}. */
  private Optional<S3Exception> put(String piece, String key, RequestBody body) throws IOException {
    try {
      send(() -> client.putObject(put -> put.bucket(bucket).key(key), body));
      return Optional.empty();
    } catch (SdkException e) {
      if (S3FailureClassifier.isCutOff(e) || S3FailureClassifier.isTooLarge(e)) {
        throw failure(
            "put " + piece,
            e,
            "if this repeats, check the server's free space, and that any proxy accepts 33 MiB");
      }
      if (e instanceof S3Exception refused && S3FailureClassifier.lacksItsReason(refused)) {
        return Optional.of(refused);
      }
      throw writeFailure("put " + piece, e);
    }
  }

  /**
   * Returns whether an interrupted attempt has already uploaded this piece, according to the
   * checksum verified and stored by S3. False if unknown, or if the piece may soon be deleted as
   * unfinished.
   */
  private boolean isThere(String key, byte[] piece, int length) {
    try {
      HeadObjectResponse found =
          send(() ->
              client.headObject(
                  head -> head.bucket(bucket).key(key).checksumMode(ChecksumMode.ENABLED)));
      return Long.valueOf(length).equals(found.contentLength())
          && S3ChecksumVerifier.match(found, piece, length)
          && found.lastModified() != null
          && found.lastModified().isAfter(serverTime(found).minus(FRESH));
    } catch (SdkException e) {
      // Another upload is harmless, and reports the problem.
      return false;
    }
  }

  /**
   * Returns the time of the clock that also sets {@code lastModified}, or else this node's time.
   */
  private static Instant serverTime(S3Response response) {
    try {
      return response
          .sdkHttpResponse()
          .firstMatchingHeader("Date")
          .map(date -> Instant.from(DateTimeFormatter.RFC_1123_DATE_TIME.parse(date)))
          .orElseGet(Instant::now);
    } catch (DateTimeParseException e) {
      return Instant.now();
    }
  }

  /** Avoids the copy that {@link RequestBody#fromBytes} makes. */
  private static RequestBody bodyOf(byte[] bytes, int length) {
    return RequestBody.fromContentProvider(
        () -> new ByteArrayInputStream(bytes, 0, length), length, "application/octet-stream");
  }

  @Override
  public void readShard(CheckpointId id, ShardInfo shard, OutputStream out) throws IOException {
    int index = 0;
    for (long at = 0; at < shard.bytes(); at += PIECE_BYTES) {
      // Reads whole pieces, since the client may repeat an interrupted request.
      out.write(get(pieceKey(id, shard, index++)));
    }
  }

  private byte[] get(String key) throws IOException {
    try {
      return send(() -> client.getObjectAsBytes(get -> get.bucket(bucket).key(key)))
          .asByteArrayUnsafe();
    } catch (SdkException e) {
      if (isMissing(key, e)) {
        throw new FileNotFoundException("bucket " + bucket + " has no object " + key);
      }
      throw failure("get " + key, e);
    }
  }

  /**
   * Without an unconditional right to list the bucket, S3 reports a missing object as forbidden. A
   * gateway may answer 404 without an error code. The list then tells the difference.
   */
  private boolean isMissing(String key, SdkException failure) throws IOException {
    return failure instanceof NoSuchKeyException
        || (failure instanceof S3Exception refused
            && (refused.statusCode() == FORBIDDEN || refused.statusCode() == NOT_FOUND)
            && !keysBelow(key).contains(key));
  }

  @Override
  public boolean writeManifest(CheckpointId id, byte[] manifest) throws IOException {
    try {
      send(() ->
          client.putObject(
              put -> put.bucket(bucket).key(manifests + id).ifNoneMatch("*"),
              RequestBody.fromBytes(manifest)));
      return true;
    } catch (S3Exception e) {
      if (e.statusCode() == PRECONDITION_FAILED) {
        return false;
      }
      throw writeFailure("put manifest " + id + " with If-None-Match", e);
    } catch (SdkException e) {
      throw failure("put manifest " + id, e);
    }
  }

  @Override
  public byte[] readManifest(CheckpointId id) throws IOException {
    return get(manifests + id);
  }

  @Override
  public void delete(CheckpointId id) throws IOException {
    deleteObject(manifests + id);
    deleteShards(id);
  }

  private void deleteObject(String key) throws IOException {
    try {
      send(() -> client.deleteObject(one -> one.bucket(bucket).key(key)));
    } catch (SdkException e) {
      // Unlike Amazon S3, some servers report an object that is already deleted.
      if (!(e instanceof S3Exception refused && refused.statusCode() == NOT_FOUND)) {
        throw failure("delete " + key, e);
      }
    }
  }

  private void deleteShards(CheckpointId id) throws IOException {
    List<String> keys = keysBelow(shards + id + "/");
    for (int from = 0; from < keys.size(); from += MAX_DELETED) {
      deleteAll(keys.subList(from, Math.min(keys.size(), from + MAX_DELETED)));
    }
  }

  /** Some servers refuse bulk deletions, as a whole or for each object, and allow single ones. */
  private void deleteAll(List<String> keys) throws IOException {
    for (String key : refusedInBulk(keys)) {
      deleteObject(key);
    }
  }

  private List<String> refusedInBulk(List<String> keys) throws IOException {
    List<ObjectIdentifier> objects =
        keys.stream().map(key -> ObjectIdentifier.builder().key(key).build()).toList();
    try {
      return send(() ->
              client.deleteObjects(
                  many -> many.bucket(bucket).delete(these -> these.objects(objects))))
          .errors()
          .stream()
          .map(S3Error::key)
          .toList();
    } catch (S3Exception e) {
      return keys;
    } catch (SdkException e) {
      throw failure("delete " + keys.get(0), e);
    }
  }

  @Override
  public void deleteUnfinished() throws IOException {
    for (CheckpointId id : unfinished()) {
      if (isOlderThan(id, ABANDONED) && !hasManifest(id)) {
        deleteShards(id);
      }
    }
  }

  @Override
  public void deleteUnfinishedExcept(CheckpointId refused) throws IOException {
    for (CheckpointId id : unfinished()) {
      boolean isReplaced = id.origin().equals(refused.origin()) && id.compareTo(refused) < 0;
      if (!id.equals(refused) && (isReplaced || isOlderThan(id, STALLED)) && !hasManifest(id)) {
        deleteShards(id);
      }
    }
  }

  /** Lists the checkpoints that have shards and no manifest. */
  private List<CheckpointId> unfinished() throws IOException {
    // Shards before manifests: a save that ends in between is seen as finished.
    List<CheckpointId> unfinished =
        idsOf(
            pages(shards, list -> list.delimiter("/")).stream()
                .flatMap(page -> page.commonPrefixes().stream())
                .map(CommonPrefix::prefix)
                .filter(prefix -> prefix.startsWith(shards) && !prefix.equals(shards))
                .map(prefix -> prefix.substring(shards.length(), prefix.length() - 1)));
    emptyFolders.retainAll(new TreeSet<>(unfinished));
    unfinished.removeAll(emptyFolders);
    unfinished.removeAll(new TreeSet<>(list()));
    return unfinished;
  }

  /** Asks for the manifest itself, because some servers omit keys from lists. */
  private boolean hasManifest(CheckpointId id) throws IOException {
    try {
      readManifest(id);
      return true;
    } catch (FileNotFoundException e) {
      return false;
    }
  }

  private boolean isOlderThan(CheckpointId id, Duration age) throws IOException {
    List<ListObjectsV2Response> pages = pages(shards + id + "/", list -> {});
    if (pages.stream().allMatch(page -> page.contents().isEmpty())) {
      // Not deleted: an empty list does not tell the age of pieces that the next list may show.
      emptyFolders.add(id);
      return false;
    }
    return pages.stream()
        .allMatch(page -> {
          Instant limit = serverTime(page).minus(age);
          return page.contents().stream().allMatch(piece -> piece.lastModified().isBefore(limit));
        });
  }
}
