package io.quorate.parquet;

import io.quorate.replication.data.IndexedFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.parquet.format.PageHeader;
import org.apache.parquet.format.Statistics;
import org.apache.parquet.format.Util;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;
import org.apache.parquet.io.SeekableInputStream;

/** Finds a sorted floating-point column by the statistics in the headers of its first two pages. */
final class PageRanges {
  private static final int MIN_PAGE_ROWS = 32;

  private PageRanges() {}

  /** Returns whether the two pages of some column have no value in common. */
  static boolean areDisjoint(Footer footer) throws IOException {
    for (Leaf leaf : footer.groups().isEmpty() ? List.<Leaf>of() : footer.columns().leaves()) {
      if (leaf.kind() == Leaf.Kind.FLOAT && !leaf.isBinary() && !leaf.isList()) {
        List<IndexedFormat.Range> pages =
            ranges(footer.file(), footer.groups().get(0).chunks().get(leaf.index()));
        if (pages.size() == 2) {
          IndexedFormat.Range overlap = pages.get(0).overlap(pages.get(1));
          if (overlap.min() > overlap.max() || isOnlyContact(overlap, pages)) {
            return true;
          }
        }
      }
    }
    return false;
  }

  /** A sorted column may end one page and begin the next with the same value. */
  private static boolean isOnlyContact(
      IndexedFormat.Range overlap, List<IndexedFormat.Range> pages) {
    return overlap.min() == overlap.max()
        && pages.stream().allMatch(page -> page.min() < page.max());
  }

  private static List<IndexedFormat.Range> ranges(FolderFile file, ColumnChunkMetaData chunk)
      throws IOException {
    List<IndexedFormat.Range> ranges = new ArrayList<>();
    long end = chunk.getStartingPos() + chunk.getTotalSize();
    try (SeekableInputStream in = file.newStream()) {
      for (long at = Math.max(chunk.getStartingPos(), chunk.getFirstDataPageOffset());
          at < end && ranges.size() < 2; ) {
        in.seek(at);
        PageHeader header = Util.readPageHeader(in);
        at = in.getPos() + Math.max(0, header.getCompressed_page_size());
        if (!header.isSetDictionary_page_header()) {
          Optional<IndexedFormat.Range> range = rangeOf(header);
          if (range.isEmpty()) {
            break;
          }
          ranges.add(range.get());
        }
      }
    }
    return ranges;
  }

  private static Optional<IndexedFormat.Range> rangeOf(PageHeader header) {
    Statistics statistics = null;
    if (header.isSetData_page_header()
        && header.getData_page_header().getNum_values() >= MIN_PAGE_ROWS) {
      statistics = header.getData_page_header().getStatistics();
    } else if (header.isSetData_page_header_v2()
        && header.getData_page_header_v2().getNum_values() >= MIN_PAGE_ROWS) {
      statistics = header.getData_page_header_v2().getStatistics();
    }
    return Optional.ofNullable(statistics)
        .filter(known -> known.isSetMin_value() && known.isSetMax_value())
        .map(
            known ->
                new IndexedFormat.Range(
                    number(known.getMin_value()), number(known.getMax_value())));
  }

  private static double number(byte[] plain) {
    ByteBuffer bytes = ByteBuffer.wrap(plain).order(ByteOrder.LITTLE_ENDIAN);
    return switch (plain.length) {
      case Float.BYTES -> bytes.getFloat();
      case Double.BYTES -> bytes.getDouble();
      default -> Double.NaN;
    };
  }
}
