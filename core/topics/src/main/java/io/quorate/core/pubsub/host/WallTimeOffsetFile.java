package io.quorate.core.pubsub.host;

import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file with the offsets of {@link WallTimeConverter}. A broker works without the file, so
 * failures are only logged.
 *
 * <pre>
 * int8 version | varint term | varint offsets | (int64 last time | int64 offset)* | int32 CRC32C
 * </pre>
 *
 * @param path in a directory that exists
 * @param writer may block
 */
public record WallTimeOffsetFile(Storage storage, String path, Executor writer) {
  private static final Logger log = LoggerFactory.getLogger(WallTimeOffsetFile.class);
  private static final int VERSION = 1;
  private static final int MAX_BYTES = 1 << 16;

  /** Replaces the file in the background. */
  public void write(WallTimeConverter.Observed observed) {
    ByteWriter out = new ByteWriter();
    out.int8(VERSION).varint(observed.term()).varint(observed.offsets().size());
    observed.offsets().forEach((last, offset) -> out.int64(last).int64(offset));
    try {
      writer.execute(() -> replace(out));
    } catch (RejectedExecutionException e) {
      log.debug("environment closed, times of messages not stored file={}", path);
    }
  }

  private void replace(ByteWriter content) {
    try {
      ChecksummedFile.write(storage, path, content);
    } catch (StorageException e) {
      log.debug("times of messages not stored file={}", path, e);
    }
  }

  /** Reads the file; no offsets if it is missing or damaged. Blocks. */
  public WallTimeConverter.Observed read() {
    try {
      Optional<ByteReader> content = ChecksummedFile.find(storage, path, MAX_BYTES);
      if (content.isPresent()) {
        return decode(content.get());
      }
    } catch (StorageException | MalformedException e) {
      log.warn("old messages may get wrong timestamps file={} reason={}", path, e.getMessage());
    }
    return new WallTimeConverter.Observed(0, new TreeMap<>());
  }

  private static WallTimeConverter.Observed decode(ByteReader in) {
    in.expectVersion(VERSION, "times of messages");
    long term = in.varint();
    TreeMap<Long, Long> offsets = new TreeMap<>();
    for (int count = in.count(2 * Long.BYTES, "offsets"); count > 0; count--) {
      offsets.put(in.int64(), in.int64());
    }
    return new WallTimeConverter.Observed(term, offsets);
  }
}
