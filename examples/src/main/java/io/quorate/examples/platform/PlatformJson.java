package io.quorate.examples.platform;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonInclude.Include;
import tools.jackson.core.util.DefaultPrettyPrinter;
import tools.jackson.core.util.Separators;
import tools.jackson.databind.json.JsonMapper;

/** Writes the JSON of the live page and the scorecard, which leaves out null values. */
final class PlatformJson {
  private static final JsonMapper MAPPER =
      JsonMapper.builder()
          .changeDefaultPropertyInclusion(
              all -> JsonInclude.Value.construct(Include.NON_NULL, Include.NON_NULL))
          .build();

  private PlatformJson() {}

  static String write(Object value) {
    return MAPPER.writeValueAsString(value);
  }

  static String writeIndented(Object value) {
    Separators separators =
        Separators.createDefaultInstance().withObjectNameValueSpacing(Separators.Spacing.AFTER);
    return MAPPER.writer().with(new DefaultPrettyPrinter(separators)).writeValueAsString(value);
  }
}
