package io.quorate.parquet;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.zip.CRC32;
import org.apache.parquet.bytes.BytesInput;
import org.apache.parquet.column.Dictionary;
import org.apache.parquet.column.page.DictionaryPage;
import org.apache.parquet.compression.CompressionCodecFactory;
import org.apache.parquet.conf.PlainParquetConfiguration;
import org.apache.parquet.format.DictionaryPageHeader;
import org.apache.parquet.format.PageHeader;
import org.apache.parquet.format.PageLocation;
import org.apache.parquet.format.Util;
import org.apache.parquet.hadoop.CodecFactory;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;
import org.apache.parquet.hadoop.metadata.CompressionCodecName;
import org.apache.parquet.internal.hadoop.metadata.IndexReference;
import org.apache.parquet.io.api.Binary;

/**
 * Reads one leaf of one row group, with one page and the dictionary in memory. Pages before the
 * wanted row are skipped, using the offset index or the page headers. Without an index, pages of
 * lists must be decompressed, since their headers do not count rows. Only the first reader of a
 * chunk has to scan those pages.
 */
final class ChunkReader implements DataPageDecoder.Chunk {
  private static final int HEADER_BUFFER_BYTES = 256;

  /** A larger page is allocated while it is decompressed, since its header may be damaged. */
  private static final int MAX_TRUSTED_BYTES = 4 << 20;

  /** A page as it is stored; the body is empty if it was not needed. */
  private record Stored(PageHeader header, byte[] body, long end) {}

  /** A dictionary, and its size in memory. */
  private record Decoded(Dictionary values, long bytes) {}

  private final FolderFile file;
  private final SharedPageCache shared;
  private final LeafColumn leaf;
  private final boolean isList;
  private final ColumnChunkMetaData chunk;
  private final PageOffsetIndex starts;

  /** The offset of the page after {@link #page}, and the number of rows that have begun. */
  private long offset;

  private long rows;

  /** The numbers of the rows {@code [aheadStart, aheadEnd)}. Empty for other kinds of leaves. */
  private final long[] ahead;

  private long aheadStart;
  private long aheadEnd;

  /** Null while they are not in memory. */
  private DataPageDecoder page;

  private Stored source;

  private Decoded dictionary;

  /** Prepares to read from {@code firstRow} of the row group on. */
  ChunkReader(ProjectedFooter footer, LeafColumn leaf, ColumnChunkMetaData chunk, long firstRow)
      throws IOException {
    this.file = footer.file();
    this.shared = footer.pages();
    this.leaf = leaf;
    this.isList = leaf.isList();
    boolean hasNumbers = !isList && NumberPageReader.reads(leaf.stored());
    this.ahead = new long[hasNumbers ? NumberPageReader.BATCH_VALUES : 0];
    this.chunk = chunk;
    long first = chunk.getStartingPos();
    this.starts = shared.get(first, PageOffsetIndex.class, () -> new PageOffsetIndex(first));
    IndexReference index = chunk.getOffsetIndexReference();
    if (index != null && !starts.covers(firstRow)) {
      try (InputStream in = open(index.getOffset())) {
        for (PageLocation location : Util.readOffsetIndex(in).getPage_locations()) {
          starts.add(location.getOffset(), location.getFirst_row_index());
        }
      }
    }
  }

  private InputStream open(long from) throws IOException {
    return new BufferedInputStream(file.open(from), HEADER_BUFFER_BYTES);
  }

  /**
   * Reads a row without an allocation if it is a single number, as the rows before it were.
   * Otherwise returns false, and the caller uses {@link #read}.
   */
  boolean readNumber(long row, long[] into, int index) {
    if (row >= aheadEnd) {
      if (ahead.length == 0 || page == null || rows != row) {
        return false;
      }
      aheadStart = row;
      rows += page.readNumbers(ahead);
      aheadEnd = rows;
      if (row == aheadEnd) {
        return false;
      }
    }
    into[index] = ahead[(int) (row - aheadStart)];
    return true;
  }

  /** Reads a row of the row group. Rows must be requested in ascending order. */
  LeafValueBuffer read(long row) throws IOException {
    if (page == null) {
      PageOffsetIndex.Start nearest = starts.before(row);
      offset = nearest.offset();
      rows = nearest.rows();
    }
    while (true) {
      if (!hasEntry(row)) {
        throw new IOException("it ends before row " + row + " of its row group");
      }
      if (page.beginsRow() && rows == row) {
        break;
      }
      rows += page.skipRows(row - rows);
    }
    rows++;
    LeafValueBuffer cells = new LeafValueBuffer();
    page.read(cells);
    // A list may continue on the next page.
    while (isList && hasEntry(rows) && !page.beginsRow()) {
      page.readRun(cells);
      page.read(cells);
    }
    return cells;
  }

  /** Loads the next page if necessary, skipping pages that end before {@code row}. */
  private boolean hasEntry(long row) throws IOException {
    while (page == null || !page.hasNext()) {
      if (offset >= chunk.getStartingPos() + chunk.getTotalSize()) {
        return false;
      }
      starts.add(offset, rows);
      Stored stored = stored(offset, header -> isData(header) && !endsBefore(header, row));
      if (isData(stored.header) && endsBefore(stored.header, row)) {
        rows += valuesOf(stored.header);
      } else if (isData(stored.header)) {
        source = stored;
        page = new DataPageDecoder(leaf, stored.header, stored.body, this);
      }
      offset = stored.end;
    }
    return true;
  }

  private static boolean isData(PageHeader header) {
    return header.isSetData_page_header() || header.isSetData_page_header_v2();
  }

  /**
   * Only decoding reveals the rows in a page of lists. A V2 header states them, but Arrow up to
   * version 11 wrote the number of values there.
   */
  private boolean endsBefore(PageHeader header, long row) {
    return !isList && rows + valuesOf(header) <= row;
  }

  private static int valuesOf(PageHeader header) {
    return header.isSetData_page_header_v2()
        ? header.getData_page_header_v2().getNum_values()
        : header.getData_page_header().getNum_values();
  }

  private Stored stored(long from, Predicate<PageHeader> needsBody) throws IOException {
    Optional<Stored> known = shared.find(from, Stored.class);
    if (known.isPresent()) {
      return known.get();
    }
    try (InputStream in = open(from)) {
      long[] position = {from};
      PageHeader header =
          Util.readPageHeader(
              new InputStream() {
                @Override
                public int read() throws IOException {
                  position[0]++;
                  return in.read();
                }
              });
      int size = header.getCompressed_page_size();
      if (size < 0
          || size > chunk.getTotalSize()
          || header.getUncompressed_page_size() > chunk.getTotalUncompressedSize()) {
        throw new IOException("the page at byte " + from + " is larger than its column");
      }
      if (!needsBody.test(header)) {
        return new Stored(header, new byte[0], position[0] + size);
      }
      long end = position[0] + size;
      return shared.get(
          from, Stored.class, () -> new Stored(header, readBody(in, header, from), end));
    }
  }

  private static byte[] readBody(InputStream in, PageHeader header, long from) throws IOException {
    int size = header.getCompressed_page_size();
    byte[] body = new byte[size];
    if (in.readNBytes(body, 0, size) < size) {
      throw new IOException("the file ends within the page at byte " + from);
    }
    CRC32 checksum = new CRC32();
    checksum.update(body);
    if (header.isSetCrc() && header.getCrc() != (int) checksum.getValue()) {
      throw new IOException("the page at byte " + from + " has a bad checksum");
    }
    return body;
  }

  @Override
  public byte[] decompress(byte[] bytes, int from, int size) throws IOException {
    return shared.get(offset, byte[].class, () -> unpack(bytes, from, size));
  }

  private byte[] unpack(byte[] bytes, int from, int size) throws IOException {
    if (chunk.getCodec() == CompressionCodecName.UNCOMPRESSED) {
      return from == 0 ? bytes : Arrays.copyOfRange(bytes, from, bytes.length);
    }
    // The factory borrows from a pool, so idle readers hold no buffers of a codec.
    CompressionCodecFactory codecs = new CodecFactory(new PlainParquetConfiguration(), 0);
    try {
      BytesInput packed = BytesInput.from(bytes, from, bytes.length - from);
      InputStream in =
          codecs.getDecompressor(chunk.getCodec()).decompress(packed, size).toInputStream();
      if (size > MAX_TRUSTED_BYTES) {
        return in.readNBytes(size);
      }
      byte[] unpacked = new byte[size];
      int count = in.readNBytes(unpacked, 0, size);
      return count == size ? unpacked : Arrays.copyOf(unpacked, count);
    } finally {
      codecs.release();
    }
  }

  @Override
  public Dictionary dictionary() throws IOException {
    if (dictionary == null) {
      dictionary = shared.get(chunk.getStartingPos(), Decoded.class, this::readDictionary);
    }
    return dictionary.values;
  }

  private Decoded readDictionary() throws IOException {
    Stored stored = stored(chunk.getStartingPos(), PageHeader::isSetDictionary_page_header);
    DictionaryPageHeader header = stored.header.getDictionary_page_header();
    if (header == null) {
      throw new IOException("its dictionary is missing");
    }
    byte[] bytes = unpack(stored.body, 0, stored.header.getUncompressed_page_size());
    DictionaryPage whole =
        new DictionaryPage(
            BytesInput.from(bytes),
            header.getNum_values(),
            DataPageDecoder.of(header.getEncoding()));
    Dictionary values = whole.getEncoding().initDictionary(leaf.column(), whole);
    // Each binary value is an object of its own.
    return leaf.isBinary()
        ? new Decoded(withOwnArrays(values), bytes.length + 48L * header.getNum_values())
        : new Decoded(values, bytes.length);
  }

  /**
   * Parquet's binary values are views of one buffer, which is not safe to share between threads.
   */
  private static Dictionary withOwnArrays(Dictionary views) {
    byte[][] values = new byte[views.getMaxId() + 1][];
    Arrays.setAll(values, id -> views.decodeToBinary(id).getBytes());
    return new Dictionary(views.getEncoding()) {
      @Override
      public int getMaxId() {
        return values.length - 1;
      }

      @Override
      public Binary decodeToBinary(int id) {
        return Binary.fromConstantByteArray(values[id]);
      }
    };
  }

  long bytesInMemory() {
    return (dictionary == null ? 0 : dictionary.bytes)
        + (page == null ? 0 : page.bytes() + source.body.length);
  }

  /** Frees the page and the dictionary, which the next read loads again. */
  void release() {
    source = null;
    page = null;
    dictionary = null;
  }
}
