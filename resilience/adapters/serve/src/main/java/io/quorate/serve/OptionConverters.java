package io.quorate.serve;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Converts the values of command-line options. */
final class OptionConverters {
  private OptionConverters() {}

  /** A positive number of bytes, in powers of 1,024. */
  static final class Size implements ITypeConverter<Long> {
    private static final Pattern FORM = Pattern.compile("([1-9][0-9]{0,5})([kmg])(i?b)?");

    @Override
    public Long convert(String text) {
      Matcher size = FORM.matcher(text.toLowerCase(Locale.ROOT));
      if (!size.matches()) {
        throw new TypeConversionException("must be a size such as 64m or 4g, was " + text);
      }
      return Long.parseLong(size.group(1)) << (10 * ("kmg".indexOf(size.group(2)) + 1));
    }
  }

  /** A positive number. */
  static final class Count implements ITypeConverter<Integer> {
    @Override
    public Integer convert(String text) {
      if (!text.matches("[1-9][0-9]{0,8}")) {
        throw new TypeConversionException("must be a number from 1 to 999999999, was " + text);
      }
      return Integer.valueOf(text);
    }
  }

  /** A duration with its unit. */
  static final class Time implements ITypeConverter<Duration> {
    private static final Pattern FORM = Pattern.compile("([0-9]{1,6})(ms|s|m)");

    @Override
    public Duration convert(String text) {
      Matcher time = FORM.matcher(text);
      if (!time.matches()) {
        throw new TypeConversionException("must be a time such as 500ms, 10s or 2m, was " + text);
      }
      long millis = time.group(2).equals("ms") ? 1 : time.group(2).equals("s") ? 1_000 : 60_000;
      return Duration.ofMillis(millis * Long.parseLong(time.group(1)));
    }
  }

  /** A file that can be read. */
  static final class File implements ITypeConverter<Path> {
    @Override
    public Path convert(String text) {
      Path file = Path.of(text);
      if (!Files.isRegularFile(file) || !Files.isReadable(file)) {
        throw new TypeConversionException(text + " is no file that can be read");
      }
      return file;
    }
  }
}
