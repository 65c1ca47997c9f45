package io.quorate.core.pubsub.host;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file with the offsets of {@link WallTimes}. A broker works without the file, so failures are
 * only logged.
 *
 * <pre>
 * int8 version | varint term | varint offsets | (int64 last time | int64 offset)* | int32 CRC32C
 * </pre>
 *
 * @param path in a directory that exists
 * @param writer may block
 */
public record WallTimesFile(Storage storage, String path, Executor writer) {
  private static final Logger log = LoggerFactory.getLogger(WallTimesFile.class);
  private static final int VERSION = 1;
  private static final int MAX_BYTES = 1 << 16;

  /** Replaces the file in the background. */
  public void write(WallTimes.Observed observed) {
    ByteWriter out = new ByteWriter();
    out.int8(VERSION).varint(observed.term()).varint(observed.offsets().size());
    observed.offsets().forEach((last, offset) -> out.int64(last).int64(offset));
    out.int32(crc(out.array(), out.size()));
    try {
      writer.execute(() -> replace(out.toByteArray()));
    } catch (RejectedExecutionException e) {
      log.debug("environment closed, times of messages not stored file={}", path);
    }
  }

  private void replace(byte[] bytes) {
    try {
      storage.replace(path, bytes);
    } catch (StorageException e) {
      log.debug("times of messages not stored file={}", path, e);
    }
  }

  /** Reads the file; no offsets if it is missing or damaged. Blocks. */
  public WallTimes.Observed read() {
    try {
      if (storage.exists(path)) {
        try (StorageFile file = storage.openToRead(path)) {
          ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(MAX_BYTES, file.size()));
          file.read(0, buffer);
          return decode(buffer.array());
        }
      }
    } catch (StorageException | MalformedException e) {
      log.warn("old messages may get wrong timestamps file={} reason={}", path, e.getMessage());
    }
    return new WallTimes.Observed(0, new TreeMap<>());
  }

  private static WallTimes.Observed decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "times of messages");
    long term = in.varint();
    TreeMap<Long, Long> offsets = new TreeMap<>();
    for (int count = in.count(2 * Long.BYTES, "offsets"); count > 0; count--) {
      offsets.put(in.int64(), in.int64());
    }
    if (crc(bytes, in.position()) != in.int32()) {
      throw in.malformed("CRC32C does not match");
    }
    return new WallTimes.Observed(term, offsets);
  }

  private static int crc(byte[] bytes, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, length);
    return (int) crc.getValue();
  }
}
