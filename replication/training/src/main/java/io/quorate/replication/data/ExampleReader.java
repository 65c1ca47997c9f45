package io.quorate.replication.data;

import java.io.IOException;
import java.util.Optional;

/** Reads the examples of one file, one after the other. For one thread at a time. */
public interface ExampleReader<E> {
  /**
   * Returns the next example; empty at the end of the file.
   *
   * @throws BrokenExampleException if the next part of the file is not a valid example; the next
   *     call continues after it
   * @throws IOException if the file cannot be read further
   */
  Optional<E> next() throws IOException;

  /** The position of the next example, or the end if the last call has reached it. */
  FilePosition position();
}
