package io.quorate.replication.data;

import java.io.IOException;
import java.io.InputStream;

/** A format of rows whose cells are identified by their position. */
record CsvPositionalFormat<E>(char separator, boolean header, Parser<String, E> parser)
    implements TextFormat<E> {
  @Override
  public ExampleReader<E> open(InputStream bytes, FilePosition start) throws IOException {
    LineReader<E> reader = reader(bytes, start);
    if (header && start.equals(FilePosition.BEGIN)) {
      reader.header();
    }
    return reader;
  }

  @Override
  public ExampleReader<E> openPart(InputStream bytes, FilePosition start, Beginning file)
      throws IOException {
    LineReader<E> reader = reader(bytes, start);
    if (header) {
      FileHead.of(file).positionalHeader(reader.skipHeaders(start, file), separator);
    }
    return reader;
  }

  private LineReader<E> reader(InputStream bytes, FilePosition start) throws IOException {
    return new LineReader<>(bytes, start, String.valueOf(separator), parser);
  }
}
