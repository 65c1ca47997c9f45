package io.quorate.consensus.store.state;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;

/**
 * The value of a lock whose holder has ended, but has left the deletion to its successor.
 *
 * @param logId the log to which {@code version} belongs
 */
public record ReleasedValue(long version, long logId) {
  /** Appends both numbers as varints, and returns {@code out}. */
  public ByteWriter write(ByteWriter out) {
    return out.varint(version).varint(logId);
  }

  public static ReleasedValue read(ByteReader in) {
    return new ReleasedValue(in.varint(), in.varint());
  }
}
