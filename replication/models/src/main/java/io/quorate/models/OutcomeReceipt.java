package io.quorate.models;

import io.quorate.core.argument.Text;
import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.TrialId;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The place of one answer in one trial, from which any replica can count the answer's outcome. Its
 * text is {@code 1-TRIAL-CELL-SECONDS} in base 36, where 1 is the format. An answer during two
 * trials has two receipts, with a dot between them.
 *
 * @param trial the {@link #digestOf digest} of the trial
 * @param wallSeconds the time of the answer
 */
record OutcomeReceipt(long trial, int cell, long wallSeconds) {
  private static final int RADIX = 36;
  private static final Pattern FORM =
      Pattern.compile("1-([0-9a-z]{1,12})-([0-9a-z]{1,2})-([0-9a-z]{1,8})");

  /** Differs between two releases of the same version. */
  static long digestOf(String name, TrialId id) {
    int versions = (name + "/" + id.version() + "/" + id.stable()).hashCode();
    return (id.release() & 0xFFF_FFFF) << 32 | Integer.toUnsignedLong(versions);
  }

  static String text(List<OutcomeReceipt> receipts) {
    return receipts.stream()
        .map(each ->
            String.join(
                "-",
                "1",
                Long.toString(each.trial, RADIX),
                Long.toString(each.cell, RADIX),
                Long.toString(each.wallSeconds, RADIX)))
        .collect(Collectors.joining("."));
  }

  static List<OutcomeReceipt> parse(String text) {
    List<OutcomeReceipt> receipts = new ArrayList<>();
    for (String part : text.isEmpty() ? new String[0] : text.split("\\.", 2)) {
      Matcher fields = FORM.matcher(part);
      if (!fields.matches() || Integer.parseInt(fields.group(2), RADIX) >= OutcomeTally.CELLS) {
        throw new IllegalArgumentException(
            "receipt must be that of an answer, was " + Text.quote(text));
      }
      receipts.add(
          new OutcomeReceipt(
              Long.parseLong(fields.group(1), RADIX),
              Integer.parseInt(fields.group(2), RADIX),
              Long.parseLong(fields.group(3), RADIX)));
    }
    return receipts;
  }
}
