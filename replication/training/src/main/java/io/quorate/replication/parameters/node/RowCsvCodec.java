package io.quorate.replication.parameters.node;

import io.quorate.core.argument.Text;
import io.quorate.replication.data.BrokenExampleException;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.ExampleReader;
import io.quorate.replication.data.FilePosition;
import java.io.BufferedWriter;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Rows as CSV: a header, then a line for each row with the key and its values.
 *
 * <pre>
 *  key,0,1,2
 *  42,0.5,-1.25,3.0E-4
 * </pre>
 *
 * <p>Values are decimal numbers that convert back to the same floats. Files are read by {@link
 * ExampleFormat#csvOfNumbers}. Keys may end with {@code .0}, as in some exports of pandas. The last
 * of several rows with the same key counts.
 */
final class RowCsvCodec {

  /** The decimals of a key that went through a column of floats. */
  private static final Pattern INTEGRAL = Pattern.compile("\\.0+$");

  private RowCsvCodec() {}

  /** Writes rows; the stream remains open. */
  static final class Output {
    private final Writer out;
    private final int width;

    Output(OutputStream out, int width) throws IOException {
      this.out = new BufferedWriter(new OutputStreamWriter(out, StandardCharsets.US_ASCII));
      this.width = width;
      this.out.write("key");
      for (int i = 0; i < width; i++) {
        this.out.write("," + i);
      }
      this.out.write('\n');
    }

    void write(long[] keys, float[] values) throws IOException {
      for (int i = 0; i < keys.length; i++) {
        out.write(Long.toString(keys[i]));
        for (int k = i * width; k < (i + 1) * width; k++) {
          out.write(',');
          out.write(Float.toString(values[k]));
        }
        out.write('\n');
      }
    }

    void flush() throws IOException {
      out.flush();
    }
  }

  /** A few rows. */
  record Batch(long[] keys, float[] values) {}

  /** Reads rows. */
  static final class Input implements Closeable {
    private record Row(long key, float[] values) {}

    private final InputStream in;
    private final int width;
    private ExampleReader<Row> reader;

    Input(InputStream in, int width) {
      this.in = in;
      this.width = width;
    }

    /**
     * Reads the next rows; empty at the end.
     *
     * @throws IOException if a line is not a valid row; names the line. Also if the file has no
     *     rows
     */
    Batch next(int most) throws IOException {
      long[] keys = new long[most];
      float[] values = new float[most * width];
      int count = 0;
      boolean first = reader == null;
      if (first) {
        reader = ExampleFormat.csvOfNumbers(this::parse).open(in, FilePosition.BEGIN);
      }
      try {
        for (Optional<Row> row; count < most && (row = reader.next()).isPresent(); count++) {
          keys[count] = row.get().key;
          System.arraycopy(row.get().values, 0, values, count * width, width);
        }
      } catch (BrokenExampleException e) {
        throw new IOException("line " + e.line() + ": " + e.getMessage(), e);
      }
      if (first && count == 0) {
        throw new IOException("the file has no rows");
      }
      return new Batch(Arrays.copyOf(keys, count), Arrays.copyOf(values, count * width));
    }

    private Row parse(List<String> cells) {
      if (cells.size() != width + 1) {
        throw new IllegalArgumentException(
            "the row has " + (cells.size() - 1) + " values, expected " + width);
      }
      float[] values = new float[width];
      for (int i = 0; i < width; i++) {
        values[i] = finite(cells.get(i + 1));
      }
      return new Row(Long.parseLong(INTEGRAL.matcher(cells.get(0)).replaceFirst("")), values);
    }

    private static float finite(String cell) {
      try {
        float value = Float.parseFloat(cell);
        if (Float.isFinite(value)) {
          return value;
        }
      } catch (NumberFormatException e) {
        throw new IllegalArgumentException("a value must be a number, was " + Text.quote(cell), e);
      }
      throw new IllegalArgumentException("a value must be finite, was " + cell);
    }

    @Override
    public void close() throws IOException {
      in.close();
    }
  }
}
