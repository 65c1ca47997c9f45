package io.quorate.core.mutation;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the injected bugs of a module whose text no longer matches the sources, without compiling
 * them. The working directory must be the folder of the module.
 *
 * <p>Each test class that uses a {@link MutantLab} lists its bugs in a method {@code static
 * List<Mutant> mutants()}.
 */
public final class InjectedBugs {
  private static final Path MAIN = Path.of("src/main/java");
  private static final Path TESTS = Path.of("src/test/java");

  private InjectedBugs() {}

  /**
   * The bugs of all test classes of the module.
   *
   * @throws IllegalStateException if a class does not list its bugs
   */
  public static List<Mutant> ofModule() {
    List<Mutant> all = new ArrayList<>();
    for (Path file : MutatedSource.javaFiles(TESTS)) {
      boolean isTest = file.toString().endsWith("Test.java");
      if (isTest && MutatedSource.read(file).contains(MutantLab.class.getSimpleName())) {
        all.addAll(listedBy(MutatedSource.typeOf(file, TESTS)));
      }
    }
    return all;
  }

  /** A message for each of {@code mutants} whose text does not occur exactly once. */
  public static List<String> stale(List<Mutant> mutants) {
    return mutants.stream().flatMap(each -> problemOf(each, sourcesOf(each)).stream()).toList();
  }

  /**
   * The names in the module's {@code mutant-seeds.txt} that belong to none of {@code mutants}.
   *
   * @since 0.2.0
   */
  public static List<String> unusedSeeds(List<Mutant> mutants) {
    List<String> names = mutants.stream().map(Mutant::name).toList();
    return StoredSeed.all().keySet().stream().filter(name -> !names.contains(name)).toList();
  }

  /**
   * A message if the text of {@code mutant} does not occur exactly once below {@code sources}.
   *
   * @since 0.2.0
   */
  public static Optional<String> problemOf(Mutant mutant, Path sources) {
    List<MutatedSource> found = MutatedSource.candidates(mutant, sources);
    return found.size() == 1 ? Optional.empty() : Optional.of(MutatedSource.problem(mutant, found));
  }

  /**
   * The sources of the module that has the package of {@code mutant}. The third part of a package's
   * name is a top-level folder, and the module is that folder or one of its subfolders.
   */
  static Path sourcesOf(Mutant mutant) {
    Path root = Path.of("").toAbsolutePath();
    while (root.getParent() != null && !Files.isDirectory(root.resolve(".mvn"))) {
      root = root.getParent();
    }
    Path top = root.resolve(mutant.type().split("\\.", -1)[2]);
    Path folder = Path.of(mutant.type().replace('.', '/')).getParent();
    try (Stream<Path> modules = Files.walk(top, 1)) {
      return modules
          .sorted()
          .filter(module -> !module.endsWith("testkit"))
          .map(module -> module.resolve(MAIN))
          .filter(sources -> Files.isDirectory(sources.resolve(folder)))
          .findFirst()
          .orElse(top.resolve(MAIN));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static List<Mutant> listedBy(String test) {
    try {
      Method method = Class.forName(test).getDeclaredMethod("mutants");
      method.setAccessible(true);
      List<?> listed = (List<?>) method.invoke(null);
      return listed.stream().map(Mutant.class::cast).toList();
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(test + " must list its bugs in a static mutants()", e);
    }
  }
}
