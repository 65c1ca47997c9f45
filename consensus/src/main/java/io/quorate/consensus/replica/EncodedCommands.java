package io.quorate.consensus.replica;

import io.quorate.consensus.raft.Applied;
import io.quorate.core.codec.ByteReader;

/**
 * An {@link OwnMachine} that applies commands where they lie in the log. Decoding them first would
 * copy each value on each replica.
 *
 * @param <R> the type of results
 */
public interface EncodedCommands<R> {

  /** Applies {@code command}, whose bytes are valid until this method returns. */
  R applyEncoded(Applied at, ByteReader command);
}
