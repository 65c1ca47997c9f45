package io.quorate.core.pubsub.host;

import io.quorate.core.lsm.BatchFile;
import io.quorate.core.lsm.BatchFiles;
import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import io.quorate.core.pubsub.host.BlockRecipe.Part;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Finds large messages in the batch files of the log. Owned by the thread of the broker. */
final class BatchExcerptFinder {
  /** Smaller messages are copied, since their places would take too large a part. */
  private static final int MIN_MESSAGE_BYTES = 256;

  /** The sizes of messages are judged by about this many recent bytes. */
  private static final long RECENT_BYTES = 4L << 20;

  /** The {@code length} bytes at {@code at} of a block, and at {@code from} of a batch's array. */
  record Found(BatchFiles.Slice slice, int from, int length, int at)
      implements BrokerHistory.Excerpt {
    @Override
    public boolean isDurable() {
      return slice.file().isPresent();
    }
  }

  final BatchFiles files;
  private long recentBytes;

  /** The part of {@link #recentBytes} in large messages. */
  private long largeBytes;

  BatchExcerptFinder(BatchFiles files) {
    this.files = files;
  }

  /** As {@link BrokerHistory#find}. */
  Optional<BrokerHistory.Excerpt> find(byte[] array, int from, int length, int at) {
    if (recentBytes > RECENT_BYTES) {
      recentBytes /= 2;
      largeBytes /= 2;
    }
    recentBytes += length;
    if (length < MIN_MESSAGE_BYTES) {
      return Optional.empty();
    }
    largeBytes += length;
    return files.find(array, from, length).map(slice -> new Found(slice, from, length, at));
  }

  /** The durable excerpts of a block. */
  record Located(List<BatchFile> files, List<Part> parts) {
    /** The bytes that the block takes from file number {@code file}. */
    int bytesIn(int file) {
      return parts.stream().filter(part -> part.file() == file).mapToInt(Part::length).sum();
    }
  }

  static Located locate(List<BrokerHistory.Excerpt> excerpts) {
    List<BatchFile> files = new ArrayList<>();
    List<Part> parts = new ArrayList<>(excerpts.size());
    for (BrokerHistory.Excerpt excerpt : excerpts) {
      if (excerpt instanceof Found(BatchFiles.Slice slice, int from, int length, int at)
          && excerpt.isDurable()) {
        BatchFile file = slice.file().orElseThrow();
        if (!files.contains(file)) {
          files.add(file);
        }
        parts.add(new Part(at, length, files.indexOf(file), slice.positionOf(from)));
      }
    }
    return new Located(files, parts);
  }

  /** Returns whether most of the recent bytes are in messages that need no copy. */
  boolean hasLargeMessages() {
    return largeBytes > recentBytes / 2;
  }
}
