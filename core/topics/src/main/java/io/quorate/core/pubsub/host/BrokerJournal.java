package io.quorate.core.pubsub.host;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The write-ahead log of a broker. A command is written here before its results are reported. */
interface BrokerJournal {
  /** A journal that stores nothing. */
  BrokerJournal NONE = records -> CompletableFuture.completedFuture(null);

  /**
   * Appends {@code records}, all or none.
   *
   * @return completes on the broker's loop once they are durable, in the order of the calls; or
   *     fails, in which case the records may or may not be durable
   * @throws io.quorate.core.RefusedException if there is no room; nothing is appended
   */
  CompletableFuture<Void> append(List<byte[]> records);

  /**
   * As {@link #append}, for one command that needs no more space. While the disk is full, it uses
   * the rest of the last file, so that subscribers can empty a full topic.
   */
  default CompletableFuture<Void> appendReserved(byte[] record) {
    return append(List.of(record));
  }

  /** The records appended so far have been carried out in the broker's core. */
  default void carriedOut() {}

  /** Stops the work in the background. */
  default void close() {}
}
