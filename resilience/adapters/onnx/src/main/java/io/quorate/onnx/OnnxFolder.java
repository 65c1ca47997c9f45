package io.quorate.onnx;

import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Loads the models of a folder for a {@link ModelServer}. A model is {@code
 * NAME/VERSION/model.onnx}, as in Triton's repositories, or {@code NAME.onnx} with the version
 * {@code 1}. Thread-safe.
 *
 * <p>A name cannot lead out of the folder. A missing model fails with {@link NoSuchFileException}.
 * Outputs of 16-bit floats keep their type.
 */
public final class OnnxFolder implements ModelServer.Loader<Tensors, Tensors> {
  /** A number such as 9, or numbers with dots such as 1.10.0. */
  private static final Pattern RELEASE = Pattern.compile("[0-9]+(\\.[0-9]+)*");

  /** The same after a prefix, such as v9, or with dashes, as in a date. */
  private static final Pattern NAMED = Pattern.compile("[A-Za-z_-]*[0-9]+([._T-][0-9]+)*");

  private static final Pattern NUMBER = Pattern.compile("[0-9]+");

  /** Names with a suffix first, so that 9.bak or 2.0-rc1 is not the default; 10 follows 9. */
  private static final Comparator<String> VERSIONS =
      Comparator.<String, Boolean>comparing(version -> RELEASE.matcher(version).matches())
          .thenComparing(version -> NAMED.matcher(version).matches())
          .thenComparing(OnnxFolder::withPaddedNumbers)
          .thenComparing(Comparator.naturalOrder());

  /** One entry of a folder on any system: no separator, no drive, and not only dots. */
  private static final Pattern ENTRY = Pattern.compile("(?![. ]*$)[^/\\\\:\\x00]+");

  private static final String SUFFIX = ".onnx";

  private final Path folder;

  /** The name of the only model if a file was given; empty for a whole folder. */
  private final Optional<String> only;

  private final Map<String, Integer> batchSizes;
  private final Set<String> independent;
  private final boolean omitsOutputs;

  private OnnxFolder(
      Path folder,
      Optional<String> only,
      Map<String, Integer> batchSizes,
      Set<String> independent,
      boolean omitsOutputs) {
    this.independent = independent;
    this.folder = folder;
    this.only = only;
    this.batchSizes = batchSizes;
    this.omitsOutputs = omitsOutputs;
  }

  /**
   * Creates a loader that reads the folder whenever a model is loaded.
   *
   * @throws IllegalArgumentException if there is no such folder
   */
  public static OnnxFolder of(Path folder) {
    if (!Files.isDirectory(folder)) {
      throw new IllegalArgumentException("folder must be a directory, was " + folder);
    }
    return new OnnxFolder(folder, Optional.empty(), Map.of(), Set.of(), false);
  }

  /**
   * Creates a loader for the file {@code NAME.onnx} alone, whatever else its folder holds.
   *
   * @throws IllegalArgumentException if there is no such file, or it has another suffix
   */
  public static OnnxFolder ofFile(Path file) {
    String name = String.valueOf(file.getFileName());
    if (!Files.isRegularFile(file) || !name.endsWith(SUFFIX)) {
      throw new IllegalArgumentException("model must be a file NAME.onnx, was " + file);
    }
    return new OnnxFolder(
        file.toAbsolutePath().getParent(),
        Optional.of(withoutSuffix(name)),
        Map.of(),
        Set.of(),
        false);
  }

  /**
   * Creates a loader that gives some models a {@linkplain OnnxModel#withBatchSize batch size} of
   * their own.
   *
   * @param rowsByName at least 1 for each named model
   * @since 0.2.0
   */
  public OnnxFolder withBatchSizes(Map<String, Integer> rowsByName) {
    if (rowsByName.values().stream().anyMatch(rows -> rows < 1)) {
      throw new IllegalArgumentException(
          "rowsByName must have sizes of at least 1, was " + rowsByName);
    }
    return new OnnxFolder(folder, only, Map.copyOf(rowsByName), independent, omitsOutputs);
  }

  /**
   * Creates a loader whose models {@linkplain OnnxModel#withRequestedOutputsOnly fetch only the
   * requested outputs}.
   *
   * @since 0.2.0
   */
  public OnnxFolder withRequestedOutputsOnly() {
    return new OnnxFolder(folder, only, batchSizes, independent, true);
  }

  /**
   * Creates a loader that {@linkplain OnnxModel#withIndependentRows declares the rows independent}
   * for all versions of the named models.
   *
   * @since 0.4.0
   */
  public OnnxFolder withIndependentRows(Set<String> names) {
    return new OnnxFolder(folder, only, batchSizes, Set.copyOf(names), omitsOutputs);
  }

  private static String withoutSuffix(String name) {
    return name.endsWith(SUFFIX) ? name.substring(0, name.length() - SUFFIX.length()) : name;
  }

  private static String withPaddedNumbers(String version) {
    return NUMBER
        .matcher(version)
        .replaceAll(number -> "0".repeat(Math.max(0, 40 - number.group().length())) + "$0");
  }

  @Override
  public Model<Tensors, Tensors> load(String name, String version) throws IOException {
    Path file = files(name).get(version);
    if (file == null) {
      throw new NoSuchFileException(
          folder.toString(),
          null,
          "no model "
              + name
              + " "
              + version
              + "; expected "
              + name
              + "/"
              + version
              + "/model.onnx"
              + (version.equals("1") ? " or " + name + SUFFIX : ""));
    }
    OnnxModel model = OnnxModel.open(file).withHalfOutputs();
    if (independent.contains(name)) {
      model = model.withIndependentRows();
    }
    if (omitsOutputs) {
      model = model.withRequestedOutputsOnly();
    }
    return batchSizes.containsKey(name) ? model.withBatchSize(batchSizes.get(name)) : model;
  }

  @Override
  public long bytes(String name, String version) {
    try {
      Path file = files(name).get(version);
      return file == null ? 0 : ModelOutline.totalBytes(file);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read model " + name + " in " + folder, e);
    }
  }

  /** The versions in ascending order; the highest number is the default. */
  @Override
  public List<String> versions(String name) throws IOException {
    return List.copyOf(files(name).keySet());
  }

  /** The names of the models that have a version, sorted. */
  @Override
  public List<String> names() throws IOException {
    TreeSet<String> names = new TreeSet<>();
    for (Path entry : entries(folder)) {
      String name = entry.getFileName().toString();
      name = Files.isDirectory(entry) ? name : withoutSuffix(name);
      if (!name.startsWith(".") && Files.isReadable(entry) && !files(name).isEmpty()) {
        names.add(name);
      }
    }
    return List.copyOf(names);
  }

  /** The identity, size and time of the model's file, and of the file that PyTorch adds to it. */
  @Override
  public String fingerprint(String name, String version) throws IOException {
    Path file = files(name).get(version);
    return file == null
        ? ""
        : OnnxModelOpener.fingerprint(file)
            + OnnxModelOpener.fingerprint(file.resolveSibling(file.getFileName() + ".data"));
  }

  private Map<String, Path> files(String name) throws IOException {
    Map<String, Path> files = new TreeMap<>(VERSIONS);
    // A folder that is not mounted must not look like one whose models were deleted.
    if (!Files.isDirectory(folder)) {
      throw new IOException("folder " + folder + " is gone");
    }
    if (!ENTRY.matcher(name).matches() || !only.orElse(name).equals(name)) {
      return files;
    }
    if (Files.isRegularFile(folder.resolve(name + SUFFIX))) {
      files.put("1", folder.resolve(name + SUFFIX));
    }
    if (only.isEmpty() && Files.isDirectory(folder.resolve(name))) {
      for (Path version : entries(folder.resolve(name))) {
        String versionName = version.getFileName().toString();
        // Hidden folders hold uploads in progress.
        if (!versionName.startsWith(".") && Files.isRegularFile(version.resolve("model.onnx"))) {
          files.put(versionName, version.resolve("model.onnx"));
        }
      }
    }
    return files;
  }

  private static List<Path> entries(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.toList();
    }
  }
}
