package io.quorate.resilience.serving;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Loads the models of a folder for a {@link ModelServer}. With the format ONNX, for example, a
 * model is {@code NAME/VERSION/model.onnx}, as in Triton's repositories, or {@code NAME.onnx} with
 * the version {@code 1}. If a version has files of several formats, the first format opens it.
 * Thread-safe.
 *
 * <p>A name cannot lead out of the folder. A missing model fails with {@link NoSuchFileException}.
 *
 * @param <I> the type of inputs
 * @param <O> the type of answers
 * @since 0.5.0
 */
public final class ModelFolder<I, O> implements ModelServer.Loader<I, O> {
  /** A number such as 9, or numbers with dots such as 1.10.0. */
  private static final Pattern RELEASE = Pattern.compile("[0-9]+(\\.[0-9]+)*");

  /** The same after a prefix, such as v9, or with dashes, as in a date. */
  private static final Pattern NAMED = Pattern.compile("[A-Za-z_-]*[0-9]+([._T-][0-9]+)*");

  private static final Pattern NUMBER = Pattern.compile("[0-9]+");

  /** Names with a suffix first, so that 9.bak or 2.0-rc1 is not the default; 10 follows 9. */
  private static final Comparator<String> VERSIONS =
      Comparator.<String, Boolean>comparing(version -> RELEASE.matcher(version).matches())
          .thenComparing(version -> NAMED.matcher(version).matches())
          .thenComparing(ModelFolder::withPaddedNumbers)
          .thenComparing(Comparator.naturalOrder());

  /** One entry of a folder on any system: no separator, no drive, and not only dots. */
  private static final Pattern ENTRY = Pattern.compile("(?![. ]*$)[^/\\\\:\\x00]+");

  private record Version<I, O>(ModelFormat<I, O> format, List<Path> files) {}

  private final Path folder;

  /** The name of the only file if one was given; empty for a whole folder. */
  private final Optional<String> only;

  private final List<ModelFormat<I, O>> formats;

  private ModelFolder(Path folder, Optional<String> only, List<ModelFormat<I, O>> formats) {
    if (formats.isEmpty()) {
      throw new IllegalArgumentException("formats must not be empty");
    }
    this.folder = folder;
    this.only = only;
    this.formats = List.copyOf(formats);
  }

  /**
   * Creates a loader that reads the folder whenever a model is loaded.
   *
   * @throws IllegalArgumentException if there is no such folder
   */
  public static <I, O> ModelFolder<I, O> of(Path folder, List<ModelFormat<I, O>> formats) {
    if (!Files.isDirectory(folder)) {
      throw new IllegalArgumentException("folder must be a directory, was " + folder);
    }
    return new ModelFolder<>(folder, Optional.empty(), formats);
  }

  /**
   * Creates a loader for one file alone, whatever else its folder holds.
   *
   * @throws IllegalArgumentException if there is no such file, or no format has its suffix
   */
  public static <I, O> ModelFolder<I, O> ofFile(Path file, List<ModelFormat<I, O>> formats) {
    String name = String.valueOf(file.getFileName());
    ModelFolder<I, O> loader =
        new ModelFolder<>(file.toAbsolutePath().getParent(), Optional.of(name), formats);
    if (!Files.isRegularFile(file) || loader.withoutSuffix(name).equals(name)) {
      throw new IllegalArgumentException(
          "model must be a file "
              + loader.alternatives(suffix -> "NAME" + suffix)
              + ", was "
              + file);
    }
    return loader;
  }

  /** Creates a loader for the same folder or file, with other formats. */
  public ModelFolder<I, O> withFormats(List<ModelFormat<I, O>> formats) {
    return new ModelFolder<>(folder, only, formats);
  }

  /** The identity, size and time of a file, as a text; empty if there is no such file. */
  public static String fingerprintOf(Path file) throws IOException {
    try {
      BasicFileAttributes its = Files.readAttributes(file, BasicFileAttributes.class);
      return its.fileKey() + " " + its.size() + " " + its.lastModifiedTime() + ";";
    } catch (NoSuchFileException e) {
      return "";
    }
  }

  private String alternatives(UnaryOperator<String> bySuffix) {
    return formats.stream()
        .map(ModelFormat::suffix)
        .sorted()
        .map(bySuffix)
        .collect(Collectors.joining(" or "));
  }

  private String withoutSuffix(String name) {
    return formats.stream()
        .map(ModelFormat::suffix)
        .filter(name::endsWith)
        .findFirst()
        .map(suffix -> name.substring(0, name.length() - suffix.length()))
        .orElse(name);
  }

  private static String withPaddedNumbers(String version) {
    return NUMBER
        .matcher(version)
        .replaceAll(number -> "0".repeat(Math.max(0, 40 - number.group().length())) + "$0");
  }

  @Override
  public Model<I, O> load(String name, String version) throws IOException {
    Version<I, O> found = find(name).get(version);
    if (found == null) {
      String expected =
          alternatives(suffix -> name + "/" + version + "/model" + suffix)
              + (version.equals("1") ? " or " + alternatives(suffix -> name + suffix) : "");
      throw new NoSuchFileException(
          folder.toString(), null, "no model " + name + " " + version + "; expected " + expected);
    }
    return found.format.open(name, found.files);
  }

  @Override
  public long bytes(String name, String version) {
    try {
      Version<I, O> found = find(name).get(version);
      return found == null ? 0 : found.format.bytes(found.files);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read model " + name + " in " + folder, e);
    }
  }

  /** The versions in ascending order; the highest number is the default. */
  @Override
  public List<String> versions(String name) throws IOException {
    return List.copyOf(find(name).keySet());
  }

  /** The names of the models that have a version, sorted. */
  @Override
  public List<String> names() throws IOException {
    TreeSet<String> names = new TreeSet<>();
    for (Path entry : entries(folder)) {
      String name = entry.getFileName().toString();
      name = Files.isDirectory(entry) ? name : withoutSuffix(name);
      if (!name.startsWith(".") && Files.isReadable(entry) && !find(name).isEmpty()) {
        names.add(name);
      }
    }
    return List.copyOf(names);
  }

  /** The identity, size and time of the version's files, and of their companions. */
  @Override
  public String fingerprint(String name, String version) throws IOException {
    Version<I, O> found = find(name).get(version);
    StringBuilder all = new StringBuilder();
    for (Path file : found == null ? List.<Path>of() : found.files) {
      all.append(fingerprintOf(file));
      for (Path companion : found.format.companionsOf(file)) {
        all.append(fingerprintOf(companion));
      }
    }
    return all.toString();
  }

  private Map<String, Version<I, O>> find(String name) throws IOException {
    Map<String, Version<I, O>> versions = new TreeMap<>(VERSIONS);
    // A folder that is not mounted must not look like one whose models were deleted.
    if (!Files.isDirectory(folder)) {
      throw new IOException("folder " + folder + " is gone");
    }
    if (!ENTRY.matcher(name).matches()) {
      return versions;
    }
    if (only.isEmpty() && Files.isDirectory(folder.resolve(name))) {
      for (Path version : entries(folder.resolve(name))) {
        String versionName = version.getFileName().toString();
        // Hidden folders hold uploads in progress.
        if (!versionName.startsWith(".")) {
          versionIn(version).ifPresent(found -> versions.put(versionName, found));
        }
      }
    }
    for (ModelFormat<I, O> format : formats) {
      String file = name + format.suffix();
      if (only.orElse(file).equals(file) && Files.isRegularFile(folder.resolve(file))) {
        versions.putIfAbsent("1", new Version<>(format, List.of(folder.resolve(file))));
      }
    }
    return versions;
  }

  private Optional<Version<I, O>> versionIn(Path version) throws IOException {
    for (ModelFormat<I, O> format : formats) {
      List<Path> files = format.filesIn(version);
      if (!files.isEmpty()) {
        return Optional.of(new Version<>(format, files));
      }
    }
    return Optional.empty();
  }

  private static List<Path> entries(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.toList();
    }
  }
}
