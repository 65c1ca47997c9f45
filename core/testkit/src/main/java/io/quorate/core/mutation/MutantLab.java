package io.quorate.core.mutation;

import java.lang.annotation.Annotation;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Some packages with a bug in one of their sources, and the tests and campaigns that are to find
 * it. Several may be used at a time, each by one thread.
 *
 * <p>A search over seeds begins with the seed that the class path resource {@code mutant-seeds.txt}
 * stores for the bug, in a line {@code SEED NAME}. If another seed finds the bug, the search prints
 * the line to store.
 *
 * <p>A test that cannot be run here has found nothing: whatever comes from this class itself, or
 * from classes that do not fit together, is thrown.
 */
public final class MutantLab {
  /** The loaders without a bug, by their packages. A second use finds their code compiled. */
  private static final ThreadLocal<Map<List<String>, ClassLoader>> UNCHANGED =
      ThreadLocal.withInitial(HashMap::new);

  private final ClassLoader loader;
  private final List<Mutant> edits;
  private final StoredSeed stored;

  /** Loads the same packages without the bug. */
  private final ClassLoader unchanged;

  /**
   * Compiles the class with the bug.
   *
   * @param sources where the module's sources are
   * @param packages prefixes of the names of classes that are loaded anew: those that use the class
   *     and those that use them, as far as a test gets there
   * @throws IllegalStateException if the text does not occur exactly once, is outside of {@code
   *     packages}, or does not compile
   */
  public MutantLab(Mutant mutant, Path sources, String... packages) {
    this(List.of(mutant), sources, packages);
  }

  /** As the other constructor, for a bug that needs one edit in each of several classes. */
  public MutantLab(List<Mutant> edits, Path sources, String... packages) {
    this.edits = List.copyOf(edits);
    this.stored = StoredSeed.of(edits.isEmpty() ? "" : edits.get(0).name());
    this.loader = new MutantLoader(edits, sources, List.of(packages));
    this.unchanged =
        UNCHANGED
            .get()
            .computeIfAbsent(List.of(packages), all -> new MutantLoader(List.of(), sources, all));
  }

  /** The first test of {@code classes} that fails the bug's check, and how; empty if none does. */
  public Optional<String> firstFailureOf(Class<?>... classes) {
    for (Class<?> original : classes) {
      Class<?> tests = here(original);
      for (Method test : annotated(tests, Test.class)) {
        if (test.getDeclaringClass() == tests) {
          Optional<String> failure =
              failureOf(tests, test)
                  .map(text -> test.getName() + ": " + text)
                  .filter(this::namesCheck);
          if (failure.isPresent()) {
            return failure;
          }
        }
      }
    }
    return Optional.empty();
  }

  /** The failure of the test called {@code name}; empty if it passes. */
  public Optional<String> failureOf(Class<?> original, String name) {
    Class<?> tests = here(original);
    Method test =
        annotated(tests, Test.class).stream()
            .filter(each -> each.getName().equals(name))
            .findFirst()
            .orElseThrow(
                () -> new IllegalStateException("no test " + name + " in " + tests.getName()));
    return failureOf(tests, test);
  }

  /**
   * Message of the first seed that fails the bug's check; empty if none of {@code [1, seeds]} does.
   *
   * @throws IllegalStateException if that seed also fails without the bug
   */
  public Optional<String> firstFailureOf(Class<?> campaign, String method, int seeds) {
    for (long seed : stored.searchOrder(seeds)) {
      Optional<String> failure = failureOf(loader, campaign, method, seed).filter(this::namesCheck);
      if (failure.isPresent()) {
        Optional<String> unrelated = failureOf(unchanged, campaign, method, seed);
        if (unrelated.isPresent()) {
          throw new IllegalStateException(
              "seed " + seed + " also fails without the bug: " + unrelated.get());
        }
        stored.foundBy(seed);
        return Optional.of("seed " + seed + ": " + failure.get());
      }
    }
    return Optional.empty();
  }

  /**
   * The complaint of the first seed that names {@code expected}; if there is none, the last other
   * complaint.
   *
   * @param method a static one of {@code campaign} that takes a seed
   */
  public Optional<String> firstFailureOf(
      Class<?> campaign, String method, int seeds, Predicate<String> expected) {
    Optional<String> other = Optional.empty();
    for (long seed : stored.searchOrder(seeds)) {
      Optional<String> failure = failureOf(loader, campaign, method, seed);
      if (failure.isPresent()) {
        other = Optional.of("seed " + seed + ": " + failure.get());
        if (expected.test(failure.get())) {
          stored.foundBy(seed);
          return other;
        }
      }
    }
    return other;
  }

  private static Optional<String> failureOf(
      ClassLoader classes, Class<?> campaign, String method, long seed) {
    return failureOf(
        () -> {
          Method run = classes.loadClass(campaign.getName()).getDeclaredMethod(method, long.class);
          run.setAccessible(true);
          run.invoke(null, seed);
        });
  }

  private boolean namesCheck(String failure) {
    return edits.stream().allMatch(edit -> failure.contains(edit.check()));
  }

  private Class<?> here(Class<?> original) {
    try {
      return loader.loadClass(original.getName());
    } catch (ClassNotFoundException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Superclasses first, by name within each, so that the order is the same on every run. */
  private static List<Method> annotated(Class<?> type, Class<? extends Annotation> annotation) {
    if (type == null) {
      return List.of();
    }
    List<Method> methods = new ArrayList<>(annotated(type.getSuperclass(), annotation));
    Arrays.stream(type.getDeclaredMethods())
        .filter(method -> method.isAnnotationPresent(annotation))
        .sorted(Comparator.comparing(Method::getName))
        .forEach(methods::add);
    return methods;
  }

  private static Optional<String> failureOf(Class<?> tests, Method test) {
    return failureOf(
        () -> {
          Constructor<?> constructor = tests.getDeclaredConstructor();
          constructor.setAccessible(true);
          Object instance = constructor.newInstance();
          for (Method before : annotated(tests, BeforeEach.class)) {
            invoke(before, instance);
          }
          try {
            invoke(test, instance);
          } finally {
            for (Method after : annotated(tests, AfterEach.class)) {
              invoke(after, instance);
            }
          }
        });
  }

  private static void invoke(Method method, Object instance) throws ReflectiveOperationException {
    method.setAccessible(true);
    method.invoke(instance);
  }

  private interface Run {
    void run() throws ReflectiveOperationException;
  }

  private static Optional<String> failureOf(Run run) {
    try {
      run.run();
      return Optional.empty();
    } catch (InvocationTargetException e) {
      for (Throwable each = e.getCause(); each != null; each = each.getCause()) {
        if (each instanceof LinkageError problem) {
          throw problem;
        }
      }
      return Optional.of(String.valueOf(e.getCause()));
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }
}
