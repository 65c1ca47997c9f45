package io.quorate.s3;

import io.quorate.core.Registration;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.listing.TableFiles;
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
import software.amazon.awssdk.core.exception.AbortedException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/**
 * Training data in an S3 bucket. Files are read in ranges of at most 8 MiB, so no connection stays
 * open while a worker computes. The ranges are cached in a temporary file, which is freed when the
 * folder is garbage-collected or the process ends. Thread-safe.
 *
 * <p>A range whose body is cut short is requested up to three times. A Parquet footer usually takes
 * one request. The heap holds at most one range for each reading thread.
 *
 * <p>Workers do not share their caches: if a table has fewer row groups than the workers read at
 * once, several workers fetch the same row group.
 *
 * <p>An object that is replaced while it is read is refused. The cache needs room for one row group
 * at each place at which a worker reads. Otherwise, reading takes a request for each page, and the
 * log warns.
 */
public final class S3Folder implements DataFolder {
  private static final Logger log = LoggerFactory.getLogger(S3Folder.class);
  private static final long DEFAULT_CACHE_BYTES = 16L << 30;
  private static final int BODY_ATTEMPTS = 3;
  private static final int FORBIDDEN = 403;
  private static final int NOT_FOUND = 404;
  private static final int PRECONDITION_FAILED = 412;

  private final S3Client client;
  private final String bucket;
  private final String prefix;
  private final RangeCache cache;
  private final AtomicBoolean warned = new AtomicBoolean();

  /** The version of each file when it was listed or first used, so that readers stay within it. */
  private final Map<String, Version> versions = new ConcurrentHashMap<>();

  /** The key of the table's only object, if the folder names an object and no directory. */
  private volatile Optional<String> single = Optional.empty();

  private S3Folder(S3Client client, String bucket, String prefix, RangeCache cache) {
    this.cache = cache;
    this.client = Objects.requireNonNull(client, "client");
    this.bucket = Objects.requireNonNull(bucket, "bucket");
    this.prefix = prefix.isEmpty() || prefix.endsWith("/") ? prefix : prefix + "/";
  }

  /**
   * The objects below {@code folder}, or the single object with that key. {@link TableFiles}
   * decides which of them are data. The cache takes up to 16 GiB in {@code java.io.tmpdir}.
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
    TableFiles.requireNoLogAbove(prefix, this::namesIn);
    SortedMap<String, S3Object> objects = call("", () -> objectsBelow(prefix));
    Optional<S3Object> only = Optional.empty();
    if (objects.isEmpty() && prefix.length() > 1) {
      String key = prefix.substring(0, prefix.length() - 1);
      only = unlessForbidden(() -> objectAt(key), Optional.empty());
      only.ifPresent(object -> objects.put(nameOf(key), object));
    }
    single = only.map(S3Object::key);
    versions.keySet().retainAll(objects.keySet());
    objects.forEach((file, object) ->
        versions.put(file, new Version(this, file, object.eTag(), object.size())));
    return TableFiles.select(objects.keySet());
  }

  @Override
  public SortedMap<String, Long> list(String directory) throws IOException {
    versions.keySet().removeIf(file -> file.startsWith(directory + "/"));
    return call(directory, () -> sizesBelow(prefix + directory + "/"));
  }

  /** Uses no listing, since a directory bucket refuses a prefix without a final slash. */
  private Optional<S3Object> objectAt(String key) {
    try {
      HeadObjectResponse head = client.headObject(request -> request.bucket(bucket).key(key));
      return Optional.of(
          S3Object.builder().key(key).eTag(head.eTag()).size(head.contentLength()).build());
    } catch (S3Exception e) {
      if (e.statusCode() == NOT_FOUND) {
        return Optional.empty();
      }
      throw e;
    }
  }

  private SortedMap<String, Long> sizesBelow(String start) {
    SortedMap<String, Long> sizes = new TreeMap<>();
    objectsBelow(start).forEach((name, object) -> sizes.put(name, object.size()));
    return sizes;
  }

  private SortedMap<String, S3Object> objectsBelow(String start) {
    SortedMap<String, S3Object> objects = new TreeMap<>();
    S3Lister.pages(client, list -> list.bucket(bucket).prefix(start))
        .flatMap(page -> page.contents().stream())
        .forEach(object -> objects.put(object.key().substring(start.length()), object));
    return objects;
  }

  private List<String> namesIn(String directory) throws IOException {
    return unlessForbidden(() -> List.copyOf(sizesBelow(directory + "/").keySet()), List.of());
  }

  private <T> T unlessForbidden(Supplier<T> request, T otherwise) throws IOException {
    try {
      return call("", request);
    } catch (IOException e) {
      // A policy may limit the client to its own folder.
      if (e.getCause() instanceof S3Exception refused && refused.statusCode() == FORBIDDEN) {
        return otherwise;
      }
      throw e;
    }
  }

  @Override
  public long bytes(String file) throws IOException {
    return version(file).size;
  }

  @Override
  public String revision(String file) throws IOException {
    return Objects.requireNonNullElse(version(file).tag, "");
  }

  private String keyOf(String file) {
    return single.filter(key -> nameOf(key).equals(file)).orElse(prefix + file);
  }

  private static String nameOf(String key) {
    return key.substring(key.lastIndexOf('/') + 1);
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
    Version known = versions.get(file);
    if (known != null) {
      return known;
    }
    HeadObjectResponse head =
        call(file, () -> client.headObject(request -> request.bucket(bucket).key(keyOf(file))));
    Version found = new Version(this, file, head.eTag(), head.contentLength());
    return Objects.requireNonNullElse(versions.putIfAbsent(file, found), found);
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
    /** The client retries a request only until its body begins. */
    @Override
    public byte[] fetch(long from, long to) throws IOException {
      for (int attempt = 1; ; attempt++) {
        try {
          return fetchOnce(from, to);
        } catch (IOException e) {
          if (attempt == BODY_ATTEMPTS
              || e.getCause() instanceof S3Exception
              || e.getCause() instanceof AbortedException) {
            throw e;
          }
          log.debug("range is requested again file={}", file, e);
        }
      }
    }

    private byte[] fetchOnce(long from, long to) throws IOException {
      GetObjectRequest request =
          GetObjectRequest.builder()
              .bucket(folder.bucket)
              .key(folder.keyOf(file))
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
