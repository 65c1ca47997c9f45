package io.quorate.cli;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Optional;

/** Reads a sequence of chunks as one stream. */
final class ChunkStream extends InputStream {
  private final Source source;
  private ByteArrayInputStream chunk = new ByteArrayInputStream(new byte[0]);
  private boolean ended;

  interface Source {
    /** The next chunk; empty after the last one. */
    Optional<byte[]> next() throws IOException;
  }

  ChunkStream(Source source) {
    this.source = source;
  }

  private InputStream current() throws IOException {
    while (!ended && chunk.available() == 0) {
      Optional<byte[]> next = source.next();
      ended = next.isEmpty();
      chunk = next.map(ByteArrayInputStream::new).orElse(chunk);
    }
    return chunk;
  }

  @Override
  public int read() throws IOException {
    return current().read();
  }

  @Override
  public int read(byte[] into, int from, int length) throws IOException {
    return length == 0 ? 0 : current().read(into, from, length);
  }
}
