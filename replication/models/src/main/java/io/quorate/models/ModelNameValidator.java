package io.quorate.models;

import io.quorate.core.argument.Text;
import java.util.Objects;
import java.util.regex.Pattern;

/** The rules for the names of models, versions and files. */
final class ModelNameValidator {
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}");
  private static final Pattern FILE =
      Pattern.compile("([\\w-][\\w.-]{0,199}/){0,7}[\\w-][\\w.-]{0,199}");

  private ModelNameValidator() {}

  static void check(String name, String version) {
    require("name", name);
    require("version", version);
  }

  static void require(String argument, String value) {
    if (!NAME.matcher(Objects.requireNonNull(value, argument)).matches()) {
      throw new IllegalArgumentException(
          argument
              + " must be 1 to 64 of a-z A-Z 0-9 . _ - and begin with a letter or digit, was "
              + Text.quote(value));
    }
  }

  static String file(String path) {
    if (!FILE.matcher(path).matches()) {
      throw new IllegalArgumentException(
          "a file's path must have up to 8 names of a-z A-Z 0-9 . _ - that do not begin with a dot,"
              + " was "
              + Text.quote(path));
    }
    return path;
  }
}
