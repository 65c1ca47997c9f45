package io.quorate.replication.data;

import java.io.IOException;
import java.io.InputStream;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads examples that end with a line, and reports the position of each. Lines end with LF, CR LF
 * or CR.
 */
final class LineReader<E> implements TextReader<E> {
  /**
   * Limit for a line: a longer one indicates a file of another kind, or a quote that is never
   * closed.
   */
  private static final int MAX_BYTES = 16 << 20;

  private static final byte[] BYTE_ORDER_MARK = "\ufeff".getBytes(StandardCharsets.UTF_8);

  /** The first line of some spreadsheet exports, which names the separator. */
  private static final Pattern HINT =
      Pattern.compile("\ufeff?\"?sep=(.)\"?(\r|\n|$)", Pattern.DOTALL);

  private static final VarHandle WORDS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private static final long ONES = 0x0101_0101_0101_0101L;

  private final InputStream in;

  /**
   * The separator of cells, which may be quoted and then contain line ends. Empty if there are no
   * cells.
   */
  private final byte[] separator;

  /** The separator as text. */
  private final String separatorText;

  private final ExampleFormat.Parser<String, E> parser;
  private final byte[] buffer = new byte[1 << 16];

  /** A buffer, since a stream would take its lock for each byte. */
  private byte[] line = new byte[1 << 10];

  /** The column names of the file; empty if there are none. */
  private String header = "";

  /** Recognizes a row that is refused if it is the last one. */
  private Predicate<String> isSum = text -> false;

  private int length;
  private int next;
  private int end;
  private long offset;
  private long number;

  /** Reads lines without cells. */
  LineReader(InputStream in, FilePosition start, ExampleFormat.Parser<String, E> parser)
      throws IOException {
    this(in, start, "", parser);
  }

  /** Reads rows of cells. */
  LineReader(
      InputStream in, FilePosition start, String separator, ExampleFormat.Parser<String, E> parser)
      throws IOException {
    this.in = in;
    this.offset = start.offset();
    this.number = start.line();
    this.separator = separator.getBytes(StandardCharsets.UTF_8);
    this.separatorText = separator;
    this.parser = parser;
    if (start.equals(FilePosition.BEGIN)) {
      begin(separator);
    }
  }

  /** Rejects files that are not text, and skips a line that names the separator. */
  private void begin(String expected) throws IOException {
    end = in.readNBytes(buffer, 0, FileKindDetector.BYTES);
    Optional<String> kind = FileKindDetector.of(buffer, end);
    if (kind.isPresent()) {
      throw new IOException("the file is " + kind.get());
    }
    if (!expected.isEmpty()) {
      Matcher hint = HINT.matcher(new String(buffer, 0, end, StandardCharsets.UTF_8));
      if (hint.lookingAt()) {
        if (!hint.group(1).equals(expected)) {
          throw new IOException(
              "its first line declares the separator \""
                  + hint.group(1)
                  + "\", expected \""
                  + expected
                  + "\"");
        }
        read();
      }
    }
  }

  @Override
  public FilePosition position() {
    return new FilePosition(offset, number);
  }

  @Override
  public void addLineTo(SortedCellDetector sample) {
    sample.add(line, length, separator);
  }

  /** The column names: the next line that is not blank; empty at the end of the file. */
  String header() throws IOException {
    String text = "";
    while (text != null && isBlank(text)) {
      text = read();
    }
    return text == null ? "" : text;
  }

  /**
   * Skips the column names if {@code start} is the beginning of the file, and all later lines that
   * repeat them, as in a file that was joined from several. Returns the names.
   */
  String skipHeaders(FilePosition start, ExampleFormat.Beginning file) throws IOException {
    if (start.equals(FilePosition.BEGIN)) {
      header = header();
    } else {
      try (InputStream beginning = file.open()) {
        header = new LineReader<>(beginning, FilePosition.BEGIN, separatorText, parser).header();
      }
    }
    return header;
  }

  /** Returns whether the line has no text, or only separators, as spreadsheets write empty rows. */
  private boolean isBlank(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (!Character.isWhitespace(text.charAt(i)) && separatorText.indexOf(text.charAt(i)) < 0) {
        return false;
      }
    }
    return true;
  }

  private boolean isHeader(String text) {
    // The names may follow the byte-order mark of a file that was appended.
    return !header.isEmpty() && header.equals(text.startsWith("\ufeff") ? text.substring(1) : text);
  }

  /** The remaining rows as examples of {@code other}, without lines that repeat {@code names}. */
  <T> ExampleReader<T> continueWith(
      String names, Predicate<String> isSum, ExampleFormat.Parser<String, T> other) {
    header = names;
    this.isSum = isSum;
    return new TextReader<>() {
      @Override
      public void addLineTo(SortedCellDetector sample) {
        LineReader.this.addLineTo(sample);
      }

      @Override
      public Optional<T> next() throws IOException {
        return LineReader.this.next(other);
      }

      @Override
      public FilePosition position() {
        return LineReader.this.position();
      }
    };
  }

  @Override
  public Optional<E> next() throws IOException {
    return next(parser);
  }

  private <T> Optional<T> next(ExampleFormat.Parser<String, T> parser) throws IOException {
    while (true) {
      long begin = number;
      String text = read();
      if (text == null) {
        return Optional.empty();
      }
      if (isSum.test(text) && isAtLastRow()) {
        throw new BrokenExampleException(
            begin,
            number - begin,
            "the last row looks like a total: delete it, or move it up if it is data");
      }
      if (!isBlank(text) && !isHeader(text)) {
        try {
          return Optional.of(parser.parse(text));
        } catch (Exception | StackOverflowError | AssertionError e) {
          // The user's parser has rejected this line.
          String problem = e.getMessage() == null ? e.toString() : e.getMessage();
          throw new BrokenExampleException(begin, number - begin, problem);
        } catch (Error e) {
          throw new IOException("line " + begin + ": " + e, e);
        }
      }
    }
  }

  /** The next line without its line end; null at the end of the file. */
  private String read() throws IOException {
    long begin = number;
    boolean first = offset == 0;
    length = 0;
    boolean quoted = false;
    int closed = -1;
    while (true) {
      if (next == end && !fill()) {
        if (quoted) {
          throw new IOException("line " + begin + ": a quote is never closed");
        }
        if (length == 0) {
          return null;
        }
        number++;
        break;
      }
      if (copyOrdinaryBytes()) {
        continue;
      }
      byte b = buffer[next++];
      offset++;
      if (b == '\n' || b == '\r' && !isFollowedByLineFeed()) {
        number++;
        if (!quoted) {
          break;
        }
      } else if (b == '"' && separator.length > 0) {
        if (quoted) {
          closed = length + 1;
          quoted = false;
        } else {
          // Two quotes within a quoted cell represent one. In other cells, a quote is an ordinary
          // character.
          quoted = closed == length || isBeginOfCell(first);
        }
      }
      if (length == MAX_BYTES) {
        throw new IOException(
            "line "
                + begin
                + " is longer than "
                + MAX_BYTES
                + " bytes"
                + (quoted ? ": a quote is never closed" : ""));
      }
      if (length == line.length) {
        line = Arrays.copyOf(line, 2 * length);
      }
      line[length++] = b;
    }
    return text(begin, first);
  }

  /** Appends the bytes up to the next line break or quote. Returns whether there were any. */
  private boolean copyOrdinaryBytes() {
    int last = Math.min(end, next + line.length - length);
    int stop = next;
    while (stop + Long.BYTES <= last && isOrdinary((long) WORDS.get(buffer, stop))) {
      stop += Long.BYTES;
    }
    while (stop < last && buffer[stop] != '\n' && buffer[stop] != '\r' && buffer[stop] != '"') {
      stop++;
    }
    int count = stop - next;
    System.arraycopy(buffer, next, line, length, count);
    next = stop;
    length += count;
    offset += count;
    return count > 0;
  }

  /** Returns true only if none of the eight bytes is a line break or a quote. */
  private static boolean isOrdinary(long word) {
    return (find(word, '\n') | find(word, '\r') | find(word, '"')) == 0;
  }

  /** Returns 0 if and only if no byte of {@code word} equals {@code wanted}. */
  private static long find(long word, char wanted) {
    long difference = word ^ (ONES * wanted);
    return (difference - ONES) & ~difference & (ONES << 7);
  }

  private boolean isFollowedByLineFeed() throws IOException {
    return (next < end || fill()) && buffer[next] == '\n';
  }

  private boolean isBeginOfCell(boolean first) {
    return length == 0 || endsWith(separator) || first && isByteOrderMark();
  }

  private boolean isByteOrderMark() {
    return length == BYTE_ORDER_MARK.length && endsWith(BYTE_ORDER_MARK);
  }

  private boolean endsWith(byte[] bytes) {
    int from = length - bytes.length;
    return from >= 0 && Arrays.equals(line, from, length, bytes, 0, bytes.length);
  }

  /** Returns whether only blank rows follow. The position stays as it is. */
  private boolean isAtLastRow() throws IOException {
    System.arraycopy(buffer, next, buffer, 0, end - next);
    end -= next;
    next = 0;
    end += in.readNBytes(buffer, end, buffer.length - end);
    return end < buffer.length && isBlank(new String(buffer, 0, end, StandardCharsets.UTF_8));
  }

  private boolean fill() throws IOException {
    next = 0;
    end = Math.max(0, in.read(buffer));
    return end > 0;
  }

  private String text(long begin, boolean first) throws IOException {
    boolean carriage = length > 0 && line[length - 1] == '\r';
    try {
      int bytes = carriage ? length - 1 : length;
      String text = new String(line, 0, bytes, StandardCharsets.UTF_8);
      if (text.indexOf('\ufffd') >= 0) {
        // Only the slower decoder tells malformed bytes from a stored replacement character.
        ByteBuffer encoded = ByteBuffer.wrap(line, 0, bytes);
        text = StandardCharsets.UTF_8.newDecoder().decode(encoded).toString();
      }
      if (text.indexOf('\0') >= 0) {
        throw new BrokenExampleException(
            begin, number - begin, "has zero bytes: the file is damaged, or not text in UTF-8");
      }
      return first && text.startsWith("\ufeff") ? text.substring(1) : text;
    } catch (CharacterCodingException e) {
      throw new BrokenExampleException(begin, number - begin, "not UTF-8: save the file in UTF-8");
    }
  }
}
