package io.quorate.s3;

import io.quorate.core.Registration;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.TableFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * Training data in an S3 bucket. Files are read in ranges of at most 8 MiB, so no connection stays
 * open while a worker computes. The ranges are cached in a temporary file, which is freed when the
 * folder is garbage-collected or the process ends. Thread-safe.
 */
public final class S3Folder implements DataFolder {
  private static final Logger log = LoggerFactory.getLogger(S3Folder.class);
  private static final long DEFAULT_CACHE_BYTES = 16L << 30;
  private static final int FORBIDDEN = 403;
  private static final int NOT_FOUND = 404;
  private static final int PRECONDITION_FAILED = 412;

  private final S3Client client;
  private final String bucket;
  private final String prefix;
  private final RangeCache cache;
  private final AtomicBoolean warned = new AtomicBoolean();

  /** The version of each file at its first use, so that a reader that seeks stays within it. */
  private final Map<String, HeadObjectResponse> versions = new ConcurrentHashMap<>();

  private S3Folder(S3Client client, String bucket, String prefix, RangeCache cache) {
    this.cache = cache;
    this.client = Objects.requireNonNull(client, "client");
    this.bucket = Objects.requireNonNull(bucket, "bucket");
    this.prefix = prefix.isEmpty() || prefix.endsWith("/") ? prefix : prefix + "/";
  }

  /**
   * The objects below {@code folder}. {@link TableFiles} decides which of them are data. The cache
   * takes up to 16 GiB in {@code java.io.tmpdir}.
   *
   * @param client stays open; its settings determine time-outs and retries
   * @param folder such as {@code clicks/2026}; empty for the whole bucket
   */
  public static DataFolder of(S3Client client, String bucket, String folder) {
    return of(
        client, bucket, folder, Path.of(System.getProperty("java.io.tmpdir")), DEFAULT_CACHE_BYTES);
  }

  /**
   * As {@link #of(S3Client, String, String)}, with the cache in {@code cacheDirectory}.
   *
   * @param cacheBytes the limit of the cache; 0 for no cache. It also takes at most a quarter of
   *     the free space, and 256 MiB of a {@code tmpfs}
   * @since 0.2.0
   */
  public static DataFolder of(
      S3Client client, String bucket, String folder, Path cacheDirectory, long cacheBytes) {
    if (cacheBytes < 0) {
      throw new IllegalArgumentException("cacheBytes must be at least 0, was " + cacheBytes);
    }
    RangeCache cache =
        new RangeCache(Objects.requireNonNull(cacheDirectory, "cacheDirectory"), cacheBytes);
    return new S3Folder(client, bucket, Objects.requireNonNull(folder, "folder"), cache);
  }

  @Override
  public List<String> files() throws IOException {
    versions.clear();
    TableFiles.requireNoLogAbove(prefix, this::namesIn);
    return TableFiles.select(call("", () -> sizesBelow(prefix)).keySet());
  }

  @Override
  public SortedMap<String, Long> list(String directory) throws IOException {
    versions.keySet().removeIf(file -> file.startsWith(directory + "/"));
    return call(directory, () -> sizesBelow(prefix + directory + "/"));
  }

  private SortedMap<String, Long> sizesBelow(String start) {
    SortedMap<String, Long> sizes = new TreeMap<>();
    client
        .listObjectsV2Paginator(list -> list.bucket(bucket).prefix(start))
        .contents()
        .forEach(object -> sizes.put(object.key().substring(start.length()), object.size()));
    return sizes;
  }

  private List<String> namesIn(String directory) throws IOException {
    try {
      return List.copyOf(call("", () -> sizesBelow(directory + "/")).keySet());
    } catch (IOException e) {
      // A policy may limit the client to its own folder.
      if (e.getCause() instanceof S3Exception refused && refused.statusCode() == FORBIDDEN) {
        return List.of();
      }
      throw e;
    }
  }

  @Override
  public long bytes(String file) throws IOException {
    return head(file).contentLength();
  }

  private HeadObjectResponse head(String file) throws IOException {
    HeadObjectResponse known = versions.get(file);
    if (known != null) {
      return known;
    }
    HeadObjectResponse found =
        call(file, () -> client.headObject(head -> head.bucket(bucket).key(prefix + file)));
    return Objects.requireNonNullElse(versions.putIfAbsent(file, found), found);
  }

  @Override
  public InputStream open(String file, long from) throws IOException {
    if (from < 0) {
      throw new IllegalArgumentException("from must be at least 0, was " + from);
    }
    Version version = version(file);
    return new RangeInput(cache, version, version.size, from);
  }

  @Override
  public Registration retain(String file, long from, long to) throws IOException {
    if (from < 0 || to < from) {
      throw new IllegalArgumentException("from must be 0 to " + to + ", was " + from);
    }
    Version version = version(file);
    long end = Math.min(to, version.size);
    Queue<RangeCache.Range> leased = new ConcurrentLinkedQueue<>();
    for (long at = from; at < end; ) {
      Optional<RangeCache.Range> range =
          cache.lease(version, at, Math.min(end, at + RangeInput.MAX_RANGE_BYTES));
      if (range.isEmpty()) {
        if (!warned.getAndSet(true)) {
          log.warn(
              "no room in the cache, pages take a request each: raise cacheBytes folder={}", this);
        }
        break;
      }
      leased.add(range.get());
      at = range.get().to();
    }
    return () -> {
      for (RangeCache.Range range = leased.poll(); range != null; range = leased.poll()) {
        range.release();
      }
    };
  }

  private Version version(String file) throws IOException {
    HeadObjectResponse head = head(file);
    return new Version(this, file, head.eTag(), head.contentLength());
  }

  private <T> T call(String file, Supplier<T> request) throws IOException {
    try {
      return request.get();
    } catch (SdkException e) {
      int status = e instanceof S3Exception refused ? refused.statusCode() : 0;
      String reason =
          switch (status) {
            case NOT_FOUND -> "no such file or bucket";
            case PRECONDITION_FAILED -> "the file was replaced while it was read";
            default -> e.getMessage();
          };
      throw new IOException(this + file + ": " + reason, e);
    }
  }

  @Override
  public String toString() {
    return "s3://" + bucket + "/" + prefix;
  }

  /** One version of an object. */
  private record Version(S3Folder folder, String file, String tag, long size)
      implements RangeCache.Source {
    @Override
    public byte[] fetch(long from, long to) throws IOException {
      GetObjectRequest request =
          GetObjectRequest.builder()
              .bucket(folder.bucket)
              .key(folder.prefix + file)
              .ifMatch(tag)
              .range("bytes=" + from + "-" + (to - 1))
              .build();
      byte[] bytes =
          folder.call(file, () -> folder.client.getObjectAsBytes(request)).asByteArrayUnsafe();
      if (bytes.length != to - from) {
        throw new IOException(
            folder
                + file
                + ": "
                + request.range()
                + " was answered with "
                + bytes.length
                + " bytes");
      }
      return bytes;
    }
  }
}
