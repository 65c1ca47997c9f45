package io.quorate.replication.data;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/**
 * Consecutive examples of an epoch, which one reader reads in order. Reading starts at an offset
 * and wraps around at the end. Not thread-safe.
 *
 * <p>Random blocks would mix the table too, but each block would cost a seek and a Parquet page for
 * each column. The offset is random, since equal files that are each sorted would otherwise all
 * give the same label at once.
 */
final class EpochStrandReader<E> {
  /**
   * The examples from {@code from} to before {@code to}, starting {@code offset} after the first.
   */
  record Span(long from, long to, long offset) {
    long examples() {
      return to - from;
    }

    long placeOf(long index) {
      return from + (offset + index) % examples();
    }
  }

  /** The example with {@code index} in its strand, and its length in the file. */
  record Example<E>(long index, E value, long bytes) {}

  private final ExampleFileOpener<E> data;
  private final EpochFileOrder files;
  private final Span span;

  /** Consecutive examples that were decoded before the reader had to free its buffers. */
  private final Deque<Example<E>> ahead = new ArrayDeque<>();

  /** The place of the next example in the epoch; -1 if no file is open. */
  private long next = -1;

  private int file;

  /** The index of the next mark in the open file. */
  private int mark;

  /** The length of the last example in its file. */
  private long lastBytes;

  private Optional<ExampleFileOpener.Open<E>> open = Optional.empty();

  EpochStrandReader(ExampleFileOpener<E> data, EpochFileOrder files, Span span) {
    this.data = data;
    this.files = files;
    this.span = span;
  }

  /** Returns an example. Consecutive indexes need no seek. */
  Example<E> take(long index) throws IOException {
    while (!ahead.isEmpty()) {
      Example<E> first = ahead.remove();
      if (first.index == index) {
        return first;
      }
    }
    return decode(index);
  }

  private Example<E> decode(long index) throws IOException {
    if (next != span.placeOf(index)) {
      seek(span.placeOf(index));
    }
    E value = read();
    return new Example<>(index, value, lastBytes);
  }

  /**
   * Keeps about {@code maxBytes} until the example {@code index} is taken. If the reader's buffers
   * are larger, up to {@code maxExamples} decoded examples replace them, so that the buffers are
   * not loaded again for each window.
   */
  void pause(long index, long maxBytes, int maxExamples) throws IOException {
    if (index >= span.examples()) {
      close();
      return;
    }
    if (!ahead.isEmpty()) {
      return;
    }
    long left = maxBytes;
    if (indexedReader().filter(reader -> reader.bufferedBytes() > maxBytes).isPresent()) {
      long end = Math.min(span.examples(), index + maxExamples);
      for (long later = index; later < end && left > lastBytes; later++) {
        ahead.add(decode(later));
        left -= lastBytes;
      }
    }
    long kept = Math.max(0, left);
    indexedReader().ifPresent(reader -> reader.trim(kept));
  }

  private Optional<IndexedFormat.Reader<E>> indexedReader() {
    return open.isPresent() && open.get().reader() instanceof IndexedFormat.Reader<E> reader
        ? Optional.of(reader)
        : Optional.empty();
  }

  private void seek(long place) throws IOException {
    file = files.fileAt(place);
    long number = place - files.start(file);
    ExampleIndex.Mark nearest = data.markBefore(files.file(file), number);
    open(nearest.position());
    for (next = files.start(file) + nearest.number(); next < place; ) {
      read();
    }
  }

  private void open(FilePosition position) throws IOException {
    closeFile();
    data.requireSame(files.file(file));
    open = Optional.of(data.open(files.file(file).name(), position));
    mark = 0;
  }

  private E read() throws IOException {
    if (next == files.start(file) + files.file(file).examples()) {
      file++;
      open(files.file(file).marks().get(0).position());
    }
    ExampleIndex.File now = files.file(file);
    ExampleFileOpener.Open<E> reading = open.orElseThrow();
    E example =
        reading
            .next()
            .orElseThrow(() ->
                new IOException(
                    now.name()
                        + " has changed since it was counted: it had "
                        + now.examples()
                        + " examples when it was counted"));
    requireMark(now, next - files.start(file), reading.begin());
    lastBytes = reading.reader().position().offset() - reading.begin().offset();
    next++;
    return example;
  }

  /**
   * Rejects a file that was changed without changing its length: other examples would begin at its
   * marks.
   */
  private void requireMark(ExampleIndex.File now, long number, FilePosition position)
      throws IOException {
    while (mark < now.marks().size() && now.marks().get(mark).number() < number) {
      mark++;
    }
    if (mark < now.marks().size()) {
      ExampleIndex.Mark expected = now.marks().get(mark);
      if (expected.number() == number && expected.position().offset() != position.offset()) {
        throw new IOException(
            now.name()
                + " has changed: example "
                + number
                + " began at byte "
                + expected.position().offset()
                + " when it was counted, now at byte "
                + position.offset());
      }
    }
  }

  /** Closes the open file; a later call opens it again. */
  void close() {
    closeFile();
    ahead.clear();
    next = -1;
  }

  private void closeFile() {
    open.ifPresent(ExampleFileOpener.Open::close);
    open = Optional.empty();
  }
}
