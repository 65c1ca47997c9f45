package io.quorate.parquet;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.apache.parquet.bytes.ByteBufferInputStream;
import org.apache.parquet.bytes.BytesInput;
import org.apache.parquet.bytes.BytesUtils;
import org.apache.parquet.column.ColumnDescriptor;
import org.apache.parquet.column.Dictionary;
import org.apache.parquet.column.Encoding;
import org.apache.parquet.column.ValuesType;
import org.apache.parquet.column.values.ValuesReader;
import org.apache.parquet.format.DataPageHeader;
import org.apache.parquet.format.DataPageHeaderV2;
import org.apache.parquet.format.PageHeader;

/** A data page of one leaf, which is decoded entry by entry. */
final class DataPageDecoder {
  /** The services of the column chunk. */
  interface Chunk {
    byte[] decompress(byte[] bytes, int from, int size) throws IOException;

    Dictionary dictionary() throws IOException;
  }

  private final LeafColumn leaf;
  private final int bytes;
  private final LevelDecoder repetitions;
  private final LevelDecoder definitions;
  private final int maxLevel;

  /** Exactly one of these two is null. */
  private NumberPageReader numbers;

  private ValuesReader values;

  /** The entries that are left, and the repetition level of the first of them. */
  private int left;

  private int repetition;

  DataPageDecoder(LeafColumn leaf, PageHeader header, byte[] body, Chunk chunk) throws IOException {
    this.leaf = leaf;
    this.bytes = header.getUncompressed_page_size();
    ColumnDescriptor column = leaf.column();
    this.maxLevel = column.getMaxDefinitionLevel();
    ByteBufferInputStream in;
    Encoding encoding;
    if (header.isSetData_page_header_v2()) {
      DataPageHeaderV2 page = header.getData_page_header_v2();
      int first = page.getRepetition_levels_byte_length();
      int both = first + page.getDefinition_levels_byte_length();
      left = page.getNum_values();
      repetitions = levels(column.getMaxRepetitionLevel(), ByteBuffer.wrap(body, 0, first));
      definitions =
          levels(column.getMaxDefinitionLevel(), ByteBuffer.wrap(body, first, both - first));
      in =
          page.isIs_compressed() && body.length > both
              ? BytesInput.from(chunk.decompress(body, both, bytes - both)).toInputStream()
              : BytesInput.from(body, both, body.length - both).toInputStream();
      encoding = of(page.getEncoding());
    } else {
      DataPageHeader page = header.getData_page_header();
      left = page.getNum_values();
      in = BytesInput.from(chunk.decompress(body, 0, bytes)).toInputStream();
      repetitions = levels(page.getRepetition_level_encoding(), ValuesType.REPETITION_LEVEL, in);
      definitions = levels(page.getDefinition_level_encoding(), ValuesType.DEFINITION_LEVEL, in);
      encoding = of(page.getEncoding());
    }
    boolean isNumber = NumberPageReader.reads(leaf.stored());
    if (encoding.usesDictionary() && isNumber) {
      numbers = new NumberPageReader.Indexed(leaf.stored(), chunk.dictionary(), ids(in));
    } else if (encoding.usesDictionary()) {
      values = new DictionaryPageReader(chunk.dictionary(), ids(in));
    } else if (encoding == Encoding.PLAIN && isNumber) {
      numbers = new NumberPageReader.Plain(leaf.stored(), in.slice(in.available()));
    } else {
      values = encoding.getValuesReader(column, ValuesType.VALUES);
      values.initFromPage(left, in);
    }
    repetition = left > 0 ? repetitions.next() : 0;
  }

  /** A page of nulls may omit even the bit width. */
  private static RunLengthDecoder ids(ByteBufferInputStream in) throws IOException {
    return in.available() > 0
        ? new RunLengthDecoder(in.read(), in.slice(in.available()))
        : new RunLengthDecoder(1, ByteBuffer.allocate(0));
  }

  static Encoding of(org.apache.parquet.format.Encoding stored) {
    return Encoding.valueOf(stored.name());
  }

  private LevelDecoder levels(
      org.apache.parquet.format.Encoding encoding, ValuesType type, ByteBufferInputStream in)
      throws IOException {
    int max =
        type == ValuesType.REPETITION_LEVEL
            ? leaf.column().getMaxRepetitionLevel()
            : leaf.column().getMaxDefinitionLevel();
    if (max == 0 || of(encoding) == Encoding.RLE) {
      return levels(max, in.slice(max == 0 ? 0 : BytesUtils.readIntLittleEndian(in)));
    }
    ValuesReader reader = of(encoding).getValuesReader(leaf.column(), type);
    reader.initFromPage(left, in);
    return reader::readInteger;
  }

  private static LevelDecoder levels(int max, ByteBuffer bytes) {
    return new RunLengthDecoder(BytesUtils.getWidthFromMaxInt(max), bytes);
  }

  int bytes() {
    return bytes;
  }

  boolean hasNext() {
    return left > 0;
  }

  /** Returns whether the next entry is the first of a row. */
  boolean beginsRow() {
    return repetition == 0;
  }

  /**
   * Skips the rest of a row that has begun, and then up to {@code rows} rows.
   *
   * @return the number of rows whose beginning was skipped; less than {@code rows} only at the end
   */
  int skipRows(long rows) {
    int before = left;
    int passed = 0;
    if (leaf.isList()) {
      while (hasNext() && (passed < rows || !beginsRow())) {
        passed += beginsRow() ? 1 : 0;
        advance();
      }
    } else {
      passed = (int) Math.min(rows, left);
      left -= passed;
    }
    int present = definitions.count(before - left, maxLevel);
    if (numbers != null) {
      numbers.skip(present);
    } else if (present > 0) {
      values.skip(present);
    }
    return passed;
  }

  /**
   * Reads the next entries of a leaf without lists, as far as they are known to be numbers and not
   * null. Returns their count, which may be 0.
   */
  int readNumbers(long[] into) {
    int most = (int) Math.min(definitions.repeats(maxLevel), Math.min(left, into.length));
    if (numbers == null || most <= 0) {
      return 0;
    }
    int count = numbers.next(into, 0, most);
    definitions.count(count, maxLevel);
    left -= count;
    return count;
  }

  /** Adds the further numbers of a list at once, as far as their levels are known to repeat. */
  void readRun(LeafValueBuffer into) {
    long known = Math.min(definitions.repeats(maxLevel), repetitions.repeats(repetition));
    int count = numbers == null ? 0 : (int) Math.min(known, left - 1);
    if (count > 0) {
      into.add(numbers, count);
      definitions.count(count, maxLevel);
      repetitions.count(count, repetition);
      left -= count;
    }
  }

  /** Adds the next entry to the values of its row. */
  void read(LeafValueBuffer into) {
    int level = definitions.next();
    if (beginsRow()) {
      into.firstLevel = level;
    }
    if (level < maxLevel) {
      if (leaf.isElement(level)) {
        into.addGap();
      } else {
        into.hasNull |= (leaf.emptyLevels() >> level & 1) == 0;
      }
    } else if (numbers != null) {
      into.add(numbers.next());
    } else {
      switch (leaf.stored()) {
        case BOOLEAN -> into.add(values.readBoolean() ? 1 : 0);
        case INT32 -> into.add(values.readInteger());
        case INT64 -> into.add(values.readLong());
        case FLOAT -> into.add(Double.doubleToRawLongBits(values.readFloat()));
        case DOUBLE -> into.add(Double.doubleToRawLongBits(values.readDouble()));
        case INT96, BINARY, FIXED_LEN_BYTE_ARRAY -> into.add(values.readBytes().getBytes());
      }
    }
    advance();
  }

  private void advance() {
    if (--left > 0) {
      repetition = repetitions.next();
    }
  }
}
