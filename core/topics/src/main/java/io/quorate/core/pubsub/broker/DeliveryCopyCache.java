package io.quorate.core.pubsub.broker;

/**
 * The last copy that a delivery has taken from a chunk. The cursors of a partition deliver one
 * after another, so all subscribers of a message share its copy.
 */
final class DeliveryCopyCache {
  private PartitionLog log;
  private long sequence;
  private EntryBlock block;
  private int blockCount;
  private EncodedMessage message;

  /** A block with only the entries of {@code span}, whose first has {@code firstSequence}. */
  EntryBlock copyOf(PartitionLog source, long firstSequence, PartitionLog.Span span) {
    moveTo(source, firstSequence);
    if (block == null || blockCount != span.to() - span.from()) {
      block = span.entries().copy(span.from(), span.to());
      blockCount = span.to() - span.from();
    }
    return block;
  }

  /** The message of {@code entry}, see {@link EncodedMessage#detached}. */
  EncodedMessage copyOf(PartitionLog source, PartitionEntry entry) {
    moveTo(source, entry.sequence());
    if (message == null) {
      message = entry.encoded().detached();
    }
    return message;
  }

  private void moveTo(PartitionLog source, long firstSequence) {
    if (log != source || sequence != firstSequence) {
      clear();
      log = source;
      sequence = firstSequence;
    }
  }

  /** Call this after each command, so that the cache keeps no deleted log in the heap. */
  void clear() {
    log = null;
    block = null;
    message = null;
  }
}
