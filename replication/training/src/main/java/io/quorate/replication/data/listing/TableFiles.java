package io.quorate.replication.data.listing;

import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Decides which files of a folder belong to its table. Every {@link DataFolder} that lists a
 * directory or a bucket applies these rules, so a table has the same rows wherever it is stored.
 *
 * <p>Table formats with a transaction log keep deleted and uncommitted rows in their folder. Their
 * files are refused, because only the log identifies the current ones.
 *
 * @since 0.2.0
 */
public final class TableFiles {
  private static final String USE_SPARK = "train on it with the Spark adapter, quorate-spark";

  private static final List<LogFormat> FORMATS =
      List.of(
          new LogFormat(
              "Delta Lake",
              "_delta_log",
              ".*",
              "read it with DeltaTable of quorate-delta, or " + USE_SPARK),
          new LogFormat(
              "Apache Iceberg", "metadata", "v?\\d[^/]*\\.metadata\\.json(\\.gz)?", USE_SPARK),
          new LogFormat("Apache Hudi", ".hoodie", ".*", USE_SPARK),
          new LogFormat("Apache Paimon", "snapshot", "snapshot-\\d+", USE_SPARK),
          new LogFormat("Spark Structured Streaming", "_spark_metadata", ".*", USE_SPARK));

  /** The directories between the root of a table and its files. */
  private static final Pattern INNER = Pattern.compile("(?<=^|/)(data/)?([^/=]+=[^/]*/)*$");

  /**
   * A second extension as in {@code day.csv.bak}, or the word that file managers add as in {@code
   * day - Copy.csv}. Numbers are no mark, since rotated logs and downloads have them.
   */
  private static final Pattern COPY_MARK =
      Pattern.compile("(\\.[A-Za-z]\\w*)\\.[A-Za-z][^./]*$|(?: - Copy| copy)(\\.[^./]+)$");

  /** A table format whose log is in {@code directory}. */
  private record LogFormat(String name, String directory, Pattern logFile, String remedy) {
    LogFormat(String name, String directory, String file, String remedy) {
      this(
          name,
          directory,
          Pattern.compile("(?<=^|/)" + Pattern.quote(directory) + "/" + file + "$"),
          remedy);
    }

    String refusal(String root) {
      return String.format(
          Locale.ROOT,
          "%s is a table of %s, whose files include deleted or uncommitted rows: %s",
          root.isEmpty() ? "the folder" : root,
          name,
          remedy);
    }
  }

  /** Lists a directory outside the folder. */
  @FunctionalInterface
  public interface Lister {
    /** The names in {@code directory}; empty if it does not exist or may not be read. */
    List<String> names(String directory) throws IOException;
  }

  /** A refusal that keeps the listing, because a pattern may exclude the refused files. */
  public static final class RefusedListingException extends IOException {
    private final transient Collection<String> listing;

    private RefusedListingException(String message, Collection<String> listing) {
      super(message);
      this.listing = listing;
    }

    public List<String> select(Predicate<String> wanted) throws IOException {
      return TableFiles.select(listing, wanted.and(TableFiles::isData));
    }
  }

  private TableFiles() {}

  /**
   * Returns the data files of a listing. Files and directories whose names begin with a dot or an
   * underscore, or end with a tilde, are left out. A partition such as {@code _day=1} is data.
   *
   * @param listing all paths below the folder, separated by slashes. A hidden directory may be
   *     listed as its path with a final slash, without its files
   * @throws IOException if a file belongs to a table format with a log, or looks like a copy of
   *     another file; names the remedy
   */
  public static List<String> select(Collection<String> listing) throws IOException {
    return select(listing, TableFiles::isData);
  }

  public static List<String> select(Collection<String> listing, Predicate<String> wanted)
      throws IOException {
    List<String> files = listing.stream().filter(wanted).sorted().toList();
    for (LogFormat format : FORMATS) {
      Set<String> roots = new TreeSet<>();
      for (String path : listing) {
        Matcher log = format.logFile.matcher(path);
        if (path.contains(format.directory) && log.find()) {
          roots.add(path.substring(0, log.start()));
        }
      }
      for (String root : roots) {
        if (files.stream().anyMatch(file -> file.startsWith(root))) {
          throw new RefusedListingException(format.refusal(root), listing);
        }
      }
    }
    Set<String> names = new TreeSet<>(files);
    for (String file : files) {
      String original = COPY_MARK.matcher(file).replaceFirst("$1$2");
      if (!original.equals(file) && names.contains(original)) {
        throw new RefusedListingException(
            file
                + " looks like a copy of "
                + original
                + ": remove or rename one of them, or select files with DataFolder.matching",
            listing);
      }
    }
    return files;
  }

  /**
   * Refuses a folder such as {@code clicks/day=1/} if {@code clicks/} has a table's log.
   *
   * @param folder the whole path, with slashes, including a final one
   * @param lister is called only for a partition, or a folder called {@code data}
   */
  public static void requireNoLogAbove(String folder, Lister lister) throws IOException {
    Matcher inner = INNER.matcher(folder);
    if (!inner.find() || inner.group().isEmpty()) {
      return;
    }
    // Iceberg keeps its files in "data", which may also be the name of the table itself.
    Set<Integer> ends =
        new TreeSet<>(List.of(inner.start(), Math.max(inner.start(), inner.end(1))));
    ends.remove(folder.length());
    for (int end : ends) {
      String root = folder.substring(0, end);
      for (LogFormat format : FORMATS) {
        if (lister.names(root + format.directory).stream()
            .anyMatch(name -> format.logFile.matcher(format.directory + "/" + name).find())) {
          throw new IOException(format.refusal(root));
        }
      }
    }
  }

  public static boolean isData(String path) {
    // Consoles and Hadoop create empty objects that stand for directories.
    return !path.endsWith("_$folder$")
        && Arrays.stream(path.split("/", -1)).noneMatch(TableFiles::isHidden);
  }

  private static boolean isHidden(String name) {
    return name.isEmpty()
        || name.startsWith(".")
        || name.endsWith("~")
        || (name.startsWith("_") && !name.contains("="));
  }
}
