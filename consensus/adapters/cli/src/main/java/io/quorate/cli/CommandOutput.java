package io.quorate.cli;

import io.quorate.core.admin.Report;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * The output of a command: text for people, or one JSON object at the end. All text is escaped, so
 * that no value can control the terminal.
 */
final class CommandOutput {
  static final int WIDTH = 100;
  private static final int GAP = 2;
  private static final int MIN_LAST_COLUMN = 30;

  private PrintWriter out;
  private final PrintWriter err;
  private final BooleanSupplier json;
  private final List<String> messages = new ArrayList<>();
  private Report result = Report.EMPTY;
  private boolean changing;
  private boolean changed;

  CommandOutput(PrintWriter out, PrintWriter err, BooleanSupplier json) {
    this.out = out;
    this.err = err;
    this.json = json;
  }

  /** Prints everything on the standard error from now on, since the output carries an archive. */
  void leaveOutput() {
    out = err;
  }

  /** Prints a sentence; in JSON, adds it to {@code messages}. */
  void say(String sentence) {
    messages.add(sentence);
    print("", sentence);
  }

  /** Prints wrapped text, for people only. */
  void print(String label, String text) {
    if (!json.getAsBoolean()) {
      printWrapped(out, label, escaped(text));
    }
  }

  /** Prints one line, for people only. It is not wrapped, so that it can be copied. */
  void line(String text) {
    if (!json.getAsBoolean()) {
      out.println(escaped(text));
    }
  }

  /** Prints a stored value, for people only, and warns if it cannot be copied as it is. */
  void value(String text) {
    line(text);
    if (!json.getAsBoolean() && !escaped(text).equals(text)) {
      printWrapped(err, "note: ", "control characters are escaped; --json gives the exact value");
    }
  }

  /** Adds a field, for JSON only. */
  void field(String name, Object value) {
    result = result.with(name, value);
  }

  /**
   * Prints rows; in JSON, adds them as {@code name}. The last column is wrapped.
   *
   * @param headers separated by commas
   */
  void table(String name, List<Report> rows, String headers, Function<Report, List<?>> cells) {
    table(name, rows, Report::toMap, headers, cells);
  }

  /** As above, for typed rows whose JSON form is {@code fields}. */
  <T> void table(
      String name,
      List<T> rows,
      Function<T, Map<String, Object>> fields,
      String headers,
      Function<T, List<?>> cells) {
    field(name, rows.stream().map(fields).toList());
    if (rows.isEmpty()) {
      line("There are no " + name + ".");
      return;
    }
    List<List<String>> lines = new ArrayList<>(List.of(List.of(headers.split(",", -1))));
    rows.forEach(row -> lines.add(cells.apply(row).stream().map(c -> escaped("" + c)).toList()));
    int last = lines.get(0).size() - 1;
    int[] widths = new int[last];
    for (List<String> cellsOfLine : lines) {
      for (int column = 0; column < last; column++) {
        // One long key must not push the other rows off the screen.
        widths[column] = Math.max(widths[column], Math.min(40, cellsOfLine.get(column).length()));
      }
    }
    for (List<String> cellsOfLine : json.getAsBoolean() ? List.<List<String>>of() : lines) {
      StringBuilder start = new StringBuilder();
      for (int column = 0; column < last; column++) {
        String cell = cellsOfLine.get(column);
        start.append(cell).append(" ".repeat(Math.max(0, widths[column] - cell.length()) + GAP));
      }
      printWrapped(out, start.toString(), cellsOfLine.get(last));
    }
  }

  private static void printWrapped(PrintWriter to, String label, String text) {
    int indent = Math.min(label.length(), WIDTH - MIN_LAST_COLUMN);
    String start = label;
    String rest = text;
    while (start.length() + rest.length() > WIDTH && !rest.isEmpty()) {
      int room = Math.max(0, WIDTH - start.length());
      int cut = rest.lastIndexOf(' ', room);
      if (cut <= 0) {
        cut = room > 0 && Character.isLowSurrogate(rest.charAt(room)) ? room - 1 : room;
      }
      to.println((start + rest.substring(0, cut)).stripTrailing());
      rest = rest.substring(rest.charAt(cut) == ' ' ? cut + 1 : cut);
      start = " ".repeat(indent);
    }
    to.println((start + rest).stripTrailing());
  }

  /**
   * Shows the progress of long work, even with JSON output, since progress is not part of the
   * result.
   */
  void progress(String text) {
    printWrapped(err, "... ", escaped(text));
  }

  void error(String reason) {
    field("error", reason);
    printWrapped(err, "error: ", escaped(reason));
  }

  /** Notes that a failure may leave a change behind from now on. */
  void beginChange() {
    changing = true;
  }

  boolean isChanging() {
    return changing;
  }

  /** Reports a finished step of a change; a later failure leaves that step behind. */
  void stepDone(String text) {
    changed = true;
    progress(text);
  }

  boolean hasChanged() {
    return changed;
  }

  void finish(int exitCode) {
    if (json.getAsBoolean()) {
      out.println(result.with("messages", messages).with("exitCode", exitCode).toJson());
    }
    out.flush();
    err.flush();
  }

  /** The field {@code name} if {@code bytes} are UTF-8, and otherwise {@code nameHex}. */
  static Report data(String name, byte[] bytes) {
    return asText(bytes)
        .map(text -> Report.of(name, text))
        .orElseGet(() -> Report.of(name + "Hex", HexFormat.of().formatHex(bytes)));
  }

  /** A field that {@link #data} has made, for people. */
  static String shown(Report row, String name) {
    return row.has(name + "Hex") ? "0x" + row.text(name + "Hex") : row.text(name);
  }

  static String shown(byte[] bytes) {
    return shown(data("bytes", bytes), "bytes");
  }

  private static Optional<String> asText(byte[] bytes) {
    try {
      String text = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
      // Encoded numbers are often valid UTF-8, but text has no zeros.
      return Optional.of(text).filter(valid -> valid.indexOf(0) < 0);
    } catch (CharacterCodingException binary) {
      return Optional.empty();
    }
  }

  private static String escaped(String text) {
    StringBuilder safe = new StringBuilder();
    for (int i = 0; i < text.length(); i++) {
      char next = text.charAt(i);
      int type = Character.getType(next);
      if (next == '\n' || next == '\t') {
        safe.append(next == '\n' ? "\\n" : "\\t");
      } else if (type == Character.CONTROL
          || type == Character.FORMAT
          || type == Character.LINE_SEPARATOR
          || type == Character.PARAGRAPH_SEPARATOR) {
        safe.append("\\u").append(HexFormat.of().toHexDigits(next));
      } else {
        safe.append(next);
      }
    }
    return safe.toString();
  }
}
