package io.quorate.cli;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.codec.block.BlockStream;
import io.quorate.core.status.ClusterSurvey;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The file with the backup of a cluster: a {@link BlockStream} of magic "QRA3". Each block begins
 * with its number, so that a missing or repeated block is noticed.
 *
 * <pre>
 * varint number | 0 | text cluster | int64 millis    the header, which ends here in "QRA1"
 *   | text identity | varint omissions | text*
 * varint number | 1 | text title                     a section begins
 * varint number | 2 | bytes                          a chunk of the component's own format
 * varint number | 3 | varint items                   the section ends
 * varint number | 4                                  the archive ends; "QRA2" has no more fields
 *   | varint unsaved | (text title | text reason)*
 *   | varint logs | (text title | varint index)*
 *   | text omission*                                 up to the end of the block
 * </pre>
 *
 * <p>A section {@code KIND/NAME (definition)} has the definition of a store in one chunk, or no
 * chunk if only the application can create that store. It counts no items, so earlier releases skip
 * it.
 */
final class ArchiveFormat {
  static final String DEFINITION = " (definition)";

  private static final int MAGIC = 0x51524133;
  private static final int MAX_BLOCK_BYTES = 1 << 20;
  private static final int HEADER = 0;
  private static final int SECTION = 1;
  private static final int CHUNK = 2;
  private static final int SECTION_END = 3;
  private static final int END = 4;

  private ArchiveFormat() {}

  /**
   * The origin of an archive.
   *
   * @param identity empty if the cluster had none
   * @param omissions sentences that name the data which the archive lacks
   */
  record Header(String cluster, long millis, String identity, List<String> omissions) {
    /** Returns whether the archive is known to come from the surveyed cluster. */
    boolean isOf(ClusterSurvey survey) {
      return !identity.isEmpty() && identity.equals(identityOf(survey));
    }

    String origin() {
      return "cluster " + cluster + (identity.isEmpty() ? "" : " (" + identity + ")");
    }
  }

  /**
   * The facts that are known at the end of a backup, by the titles of components.
   *
   * @param unsaved the reason why a component is missing; its sections are incomplete, and must be
   *     ignored. The reason is empty for a component that has no backup function
   * @param indexes the log index that bounds the versions of a component's keys
   * @param omissions sentences that name the data which the saved components lack
   */
  record Trailer(
      SortedMap<String, String> unsaved, SortedMap<String, Long> indexes, List<String> omissions) {
    static Trailer empty() {
      return new Trailer(new TreeMap<>(), new TreeMap<>(), new ArrayList<>());
    }

    /** The components that a backup with {@code --partial} has failed to save. */
    List<String> failed() {
      return unsaved.keySet().stream().filter(title -> !unsaved.get(title).isEmpty()).toList();
    }

    List<String> sentences() {
      List<String> sentences = new ArrayList<>(omissions);
      failed()
          .forEach(title ->
              sentences.add("The archive lacks " + title + ": " + unsaved.get(title) + "."));
      return sentences;
    }
  }

  /** Returns whether {@code file} stands for the standard input or output. */
  static boolean isStream(Path file) {
    return file.toString().equals("-");
  }

  /** The identity of the surveyed cluster; empty if it has none. */
  static String identityOf(ClusterSurvey survey) {
    return survey.up().stream().flatMap(node -> node.cluster().stream()).findFirst().orElse("");
  }

  static final class Writer {
    private final BlockStream.Writer blocks;
    private long number;

    Writer(OutputStream out, Header header) throws IOException {
      this.blocks = new BlockStream.Writer(out, MAGIC);
      ByteWriter first = block(HEADER).text(header.cluster()).int64(header.millis());
      first.text(header.identity()).varint(header.omissions().size());
      header.omissions().forEach(first::text);
      blocks.write(first);
    }

    void beginSection(String title) throws IOException {
      blocks.write(block(SECTION).text(title));
    }

    void chunk(byte[] bytes) throws IOException {
      blocks.write(block(CHUNK).bytes(bytes));
    }

    void endSection(long items) throws IOException {
      blocks.write(block(SECTION_END).varint(items));
    }

    void end(Trailer trailer) throws IOException {
      ByteWriter last = block(END).varint(trailer.unsaved.size());
      trailer.unsaved.forEach((title, reason) -> last.text(title).text(reason));
      last.varint(trailer.indexes.size());
      trailer.indexes.forEach((title, index) -> last.text(title).varint(index));
      trailer.omissions.forEach(last::text);
      blocks.write(last);
    }

    private ByteWriter block(int type) {
      return new ByteWriter().varint(number++).int8(type);
    }
  }

  /** Reports every kind of damage as an {@link IOException}. */
  static final class Reader {
    private final InputStream in;
    private final BlockStream.Reader blocks;
    private long number;
    private Header header;
    private Optional<Trailer> trailer = Optional.empty();
    private String title;
    private byte[] chunk;
    private long items;

    Reader(InputStream in) throws IOException {
      this.in = in;
      this.blocks =
          new BlockStream.Reader(in, MAGIC, "backup of a cluster", MAX_BLOCK_BYTES).orOlder();
      next(HEADER, HEADER);
    }

    Header header() {
      return header;
    }

    /** Known after the last section; empty for the archives of releases up to 0f55ed9e. */
    Optional<Trailer> trailer() {
      return trailer;
    }

    private static Trailer readTrailer(ByteReader block) {
      Trailer read = Trailer.empty();
      for (int left = block.count(2, "unsaved components"); left > 0; left--) {
        read.unsaved.put(block.text(), block.text());
      }
      for (int left = block.count(2, "logs"); left > 0; left--) {
        read.indexes.put(block.text(), block.varint());
      }
      while (block.remaining() > 0) {
        read.omissions.add(block.text());
      }
      return read;
    }

    private static Header readHeader(ByteReader block) {
      String cluster = block.text();
      long millis = block.int64();
      if (block.remaining() == 0) {
        return new Header(cluster, millis, "", List.of());
      }
      String identity = block.text();
      List<String> omissions = new ArrayList<>();
      for (int left = block.count(1, "omissions"); left > 0; left--) {
        omissions.add(block.text());
      }
      return new Header(cluster, millis, identity, omissions);
    }

    /** The title of the next section; empty at the end of the archive. */
    Optional<String> nextSection() throws IOException {
      if (next(SECTION, END) == SECTION) {
        return Optional.of(title);
      } else if (in.read() >= 0) {
        throw blocks.damaged("there are bytes after its end", null);
      }
      return Optional.empty();
    }

    /** The next chunk; empty at the end of the section, whose {@link #items} are known then. */
    Optional<byte[]> nextChunk() throws IOException {
      return next(CHUNK, SECTION_END) == CHUNK ? Optional.of(chunk) : Optional.empty();
    }

    long items() {
      return items;
    }

    private int next(int oneType, int otherType) throws IOException {
      ByteReader block = new ByteReader(blocks.next());
      try {
        long found = block.varint();
        int type = block.uint8();
        if (found != number++ || type != oneType && type != otherType) {
          throw block.malformed("block " + found + " of type " + type + " is out of order");
        }
        switch (type) {
          case HEADER -> header = readHeader(block);
          case SECTION -> title = block.text();
          case CHUNK -> chunk = block.bytes(block.remaining());
          case SECTION_END -> items = block.varint();
          default ->
              trailer = block.remaining() == 0 ? Optional.empty() : Optional.of(readTrailer(block));
        }
        block.expectEnd();
        return type;
      } catch (MalformedException e) {
        throw blocks.damaged(e.getMessage(), e);
      }
    }
  }
}
