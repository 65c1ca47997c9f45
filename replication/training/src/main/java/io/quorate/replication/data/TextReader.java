package io.quorate.replication.data;

/** A reader whose examples are lines of text. */
interface TextReader<E> extends ExampleReader<E> {
  /** Adds the line of the last example to {@code sample}. */
  void addLineTo(SortedCellDetector sample);
}
