package io.quorate.cli;

import io.quorate.core.admin.Report;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/** The items and bytes of each component in an archive. */
final class ArchiveTally {
  private static final long PROGRESS_NANOS = 3_000_000_000L;

  private final CommandOutput out;
  private final String verb;
  private final Map<String, Report> rows = new LinkedHashMap<>();
  private final LongSupplier nowNanos;
  private long shownNanos;

  ArchiveTally(CommandOutput out, ClusterSession session, String verb) {
    this(out, session.environment().clock()::monotonicNanos, verb);
  }

  ArchiveTally(CommandOutput out, LongSupplier nowNanos, String verb) {
    this.nowNanos = nowNanos;
    this.shownNanos = nowNanos.getAsLong();
    this.out = out;
    this.verb = verb;
  }

  /** Adds to a component, and shows the progress every few seconds. */
  void add(String title, long items, long bytes) {
    Report before = rows.getOrDefault(title, Report.of("component", title));
    long total = before.number("bytes") + bytes;
    rows.put(title, before.with("items", before.number("items") + items).with("bytes", total));
    if (nowNanos.getAsLong() - shownNanos < PROGRESS_NANOS) {
      return;
    }
    shownNanos = nowNanos.getAsLong();
    out.progress(verb + " " + title + ": " + UnitFormat.bytes(total));
  }

  void remove(String title) {
    rows.remove(title);
  }

  long bytes(String title) {
    return rows.get(title).number("bytes");
  }

  boolean isEmpty(String title) {
    return rows.get(title).number("items") == 0;
  }

  List<String> titles() {
    return List.copyOf(rows.keySet());
  }

  void print(List<String> titles) {
    out.table(
        "components",
        titles.stream().map(rows::get).toList(),
        "COMPONENT,ITEMS,SIZE",
        row ->
            List.of(
                row.text("component"), row.number("items"), UnitFormat.bytes(row.number("bytes"))));
  }
}
