package io.quorate.s3;

import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.TableFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import software.amazon.awssdk.core.ResponseBytes;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * Training data in an S3 bucket. Files are read in ranges of at most 8 MiB, so no connection stays
 * open while a worker computes. Thread-safe.
 */
public final class S3Folder implements DataFolder {
  private static final int FIRST_RANGE_BYTES = 64 << 10;
  private static final int MAX_RANGE_BYTES = 8 << 20;
  private static final int FORBIDDEN = 403;
  private static final int NOT_FOUND = 404;
  private static final int PRECONDITION_FAILED = 412;

  private final S3Client client;
  private final String bucket;
  private final String prefix;

  /** The version of each file at its first use, so that a reader that seeks stays within it. */
  private final Map<String, HeadObjectResponse> versions = new ConcurrentHashMap<>();

  private S3Folder(S3Client client, String bucket, String prefix) {
    this.client = Objects.requireNonNull(client, "client");
    this.bucket = Objects.requireNonNull(bucket, "bucket");
    this.prefix = prefix.isEmpty() || prefix.endsWith("/") ? prefix : prefix + "/";
  }

  /**
   * The objects below {@code folder}. {@link TableFiles} decides which of them are data.
   *
   * @param client stays open; its settings determine time-outs and retries
   * @param folder such as {@code clicks/2026}; empty for the whole bucket
   */
  public static DataFolder of(S3Client client, String bucket, String folder) {
    return new S3Folder(client, bucket, Objects.requireNonNull(folder, "folder"));
  }

  @Override
  public List<String> files() throws IOException {
    versions.clear();
    TableFiles.requireNoLogAbove(prefix, this::namesIn);
    return TableFiles.select(call("", () -> sizesBelow(prefix)).keySet());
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
    return new Ranges(file, head(file), from);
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

  /** One version of an object, in ranges that double while it is read in sequence. */
  private final class Ranges extends InputStream {
    private final String file;
    private final HeadObjectResponse version;
    private ByteBuffer range = ByteBuffer.allocate(0);
    private long next;

    Ranges(String file, HeadObjectResponse version, long from) {
      this.file = file;
      this.version = version;
      this.next = from;
    }

    @Override
    public int read() throws IOException {
      return fill(1) ? range.get() & 0xff : -1;
    }

    @Override
    public int read(byte[] target, int from, int length) throws IOException {
      Objects.checkFromIndexSize(from, length, target.length);
      if (length == 0 || !fill(length)) {
        return length == 0 ? 0 : -1;
      }
      int count = Math.min(length, range.remaining());
      range.get(target, from, count);
      return count;
    }

    private boolean fill(int wanted) throws IOException {
      if (!range.hasRemaining() && next < version.contentLength()) {
        int size =
            Math.min(
                MAX_RANGE_BYTES, Math.max(wanted, Math.max(FIRST_RANGE_BYTES, 2 * range.limit())));
        long end = Math.min(version.contentLength(), next + size);
        GetObjectRequest request =
            GetObjectRequest.builder()
                .bucket(bucket)
                .key(prefix + file)
                .ifMatch(version.eTag())
                .range("bytes=" + next + "-" + (end - 1))
                .build();
        ResponseBytes<GetObjectResponse> answer =
            call(file, () -> client.getObjectAsBytes(request));
        byte[] bytes = answer.asByteArrayUnsafe();
        if (bytes.length != end - next) {
          throw new IOException(
              S3Folder.this
                  + file
                  + ": "
                  + request.range()
                  + " was answered with "
                  + bytes.length
                  + " bytes");
        }
        range = ByteBuffer.wrap(bytes);
        next = end;
      }
      return range.hasRemaining();
    }
  }
}
