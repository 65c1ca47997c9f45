package io.quorate.core.argument;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.zip.CRC32C;

/**
 * Text from outside: names are checked, anything else is made safe to show in one line.
 *
 * @hidden
 */
public final class Text {
  private static final int MAX_SHOWN = 80;
  private static final int MAX_NAME_LENGTH = 64;
  private static final int MAX_PATH_NAME_LENGTH = 48;
  private static final char REPLACEMENT = '\uFFFD';

  private Text() {}

  /**
   * {@code text} in quotes, with control and non-ASCII characters escaped, cut after 80 characters;
   * {@code null} without quotes.
   */
  public static String quote(String text) {
    if (text == null) {
      return "null";
    }
    StringBuilder out = new StringBuilder("\"");
    int shown = Math.min(text.length(), MAX_SHOWN);
    for (int i = 0; i < shown; i++) {
      char c = text.charAt(i);
      if (c == '"' || c == '\\') {
        out.append('\\').append(c);
      } else if (c < 0x20 || c > 0x7e) {
        out.append(String.format(Locale.ROOT, "\\u%04x", (int) c));
      } else {
        out.append(c);
      }
    }
    out.append('"');
    if (shown < text.length()) {
      out.append("... (").append(text.length()).append(" characters)");
    }
    return out.toString();
  }

  /**
   * {@code value}, if it is a name: 1 to 64 of the characters {@code a-z A-Z 0-9 . _ -}, the first
   * a letter or digit, and so safe in file names, metrics and logs.
   *
   * @param what names the value in the error
   * @throws IllegalArgumentException if it is not
   */
  public static String requireName(String what, String value) {
    if (!isName(value)) {
      throw new IllegalArgumentException(
          what
              + " must be 1 to 64 of a-z A-Z 0-9 . _ - and begin with a letter or digit, was "
              + quote(value));
    }
    return value;
  }

  /**
   * {@code text}, if every character of it can be encoded.
   *
   * @param what names the text in the error
   * @throws IllegalArgumentException if half of a surrogate pair is missing, as after a cut through
   *     an emoji
   */
  public static String requireWellFormed(String what, String text) {
    int lone = loneSurrogate(text, 0);
    if (lone < text.length()) {
      throw new IllegalArgumentException(
          what + " has half a surrogate pair at character " + lone + ": " + quote(text));
    }
    return text;
  }

  /**
   * The first {@code maxLength} characters of {@code text}, for messages that are sent or stored:
   * never ends within a surrogate pair, and halves of such pairs become U+FFFD.
   */
  public static String excerpt(String text, int maxLength) {
    int end = Math.min(text.length(), maxLength);
    if (end > 0 && end < text.length() && Character.isHighSurrogate(text.charAt(end - 1))) {
      end--;
    }
    String cut = text.substring(0, end);
    int lone = loneSurrogate(cut, 0);
    if (lone == end) {
      return cut;
    }
    StringBuilder mended = new StringBuilder(cut);
    for (; lone < end; lone = loneSurrogate(cut, lone + 1)) {
      mended.setCharAt(lone, REPLACEMENT);
    }
    return mended.toString();
  }

  /** The index of the next half of a surrogate pair without the other; the length if none is. */
  private static int loneSurrogate(String text, int from) {
    int i = from;
    while (i < text.length()) {
      if (!Character.isSurrogate(text.charAt(i))) {
        i++;
      } else if (i + 1 < text.length()
          && Character.isSurrogatePair(text.charAt(i), text.charAt(i + 1))) {
        i += 2;
      } else {
        return i;
      }
    }
    return text.length();
  }

  /**
   * A {@linkplain #requireName name} for what belongs to a path, such as an executor: slashes become
   * dots, and of a long path a digest is kept. At most 48 characters, so that a use may be added.
   */
  public static String nameOfPath(String path) {
    String name = path.replace('/', '.');
    if (name.length() <= MAX_PATH_NAME_LENGTH) {
      return name;
    }
    CRC32C crc = new CRC32C();
    crc.update(path.getBytes(StandardCharsets.UTF_8));
    String digest = String.format(Locale.ROOT, "-%08x", crc.getValue());
    return name.substring(0, MAX_PATH_NAME_LENGTH - digest.length()) + digest;
  }

  private static boolean isName(String value) {
    if (value == null || value.isEmpty() || value.length() > MAX_NAME_LENGTH) {
      return false;
    }
    for (int i = 0; i < value.length(); i++) {
      char c = value.charAt(i);
      boolean letterOrDigit =
          (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
      boolean mark = i > 0 && (c == '.' || c == '_' || c == '-');
      if (!letterOrDigit && !mark) {
        return false;
      }
    }
    return true;
  }
}
