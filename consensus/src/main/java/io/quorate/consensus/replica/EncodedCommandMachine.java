package io.quorate.consensus.replica;

import io.quorate.consensus.raft.Applied;
import io.quorate.core.codec.ByteReader;
import java.util.List;

/**
 * An {@link InternalStateMachine} that applies encoded commands in place. Decoding them first would
 * copy each value on each replica.
 *
 * @param <R> the type of results
 */
public interface EncodedCommandMachine<R> {

  /**
   * Applies {@code command}. The reader and its bytes are valid until this method returns. The
   * other arguments are those of an {@link Applied}.
   */
  R applyEncoded(long index, long logId, long timeMillis, ByteReader command);

  /**
   * Announces commands that will probably be applied next, so that their data can be loaded
   * together. Must not change the state, and must not throw if a command is malformed.
   */
  void expect(List<ByteReader> commands);
}
