package io.quorate.core.scale;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LongSummaryStatistics;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import org.opentest4j.TestAbortedException;

/**
 * The number of seeds, kills and rounds of a test, and the size of its data.
 *
 * <p>The system property {@code test.scale} is {@code small}, the default, or {@code full}. A small
 * run uses fixed seeds, so its result depends only on the code. A full run uses more of them, and
 * adds fresh ones. The property {@code test.seed} replaces all seeds by one number, or by a range
 * such as {@code 100..199}.
 *
 * @since 0.2.0
 */
public final class Scale {
  private Scale() {}

  /** A test that takes a seed. */
  public interface SeededTest {
    /** Runs the test, and throws if it fails. */
    void run(long seed) throws Exception;
  }

  /** A test that takes a seed, and returns a measure of the work that it has checked. */
  public interface CountingTest {
    /** Runs the test, and throws if it fails. */
    long run(long seed) throws Exception;
  }

  /**
   * Returns true at full scale.
   *
   * @throws IllegalArgumentException if {@code test.scale} has an unknown value
   */
  public static boolean isFull() {
    String scale = System.getProperty("test.scale", "small");
    if (!scale.equals("small") && !scale.equals("full")) {
      throw new IllegalArgumentException("test.scale must be small or full, was '" + scale + "'");
    }
    return scale.equals("full");
  }

  /** Returns the number for the current scale. */
  public static int of(int small, int full) {
    return isFull() ? full : small;
  }

  /** As {@link #seeds(long, int, int)}, from seed 1. */
  public static LongStream seeds(int small, int full) {
    return seeds(1, small, full);
  }

  /**
   * Returns {@code small} or {@code full} consecutive seeds from {@code first}. At full scale, a
   * quarter as many fresh seeds follow. All seeds fit into an {@code int}, unless {@code test.seed}
   * names larger ones.
   *
   * @throws IllegalArgumentException if {@code test.seed} is neither a number nor a range
   */
  public static LongStream seeds(long first, int small, int full) {
    String chosen = System.getProperty("test.seed");
    if (chosen != null) {
      return parse(chosen);
    }
    LongStream fixed = LongStream.range(first, first + of(small, full));
    return LongStream.concat(fixed, fresh((full + 3) / 4));
  }

  /** Returns {@code count} seeds that differ from run to run at full scale, and none otherwise. */
  public static LongStream fresh(int count) {
    if (!isFull() || System.getProperty("test.seed") != null) {
      return LongStream.empty();
    }
    long first = ThreadLocalRandom.current().nextLong(1_000_000, 1_000_000_000);
    return LongStream.range(first, first + count);
  }

  /** Runs {@code test} with each of {@link #seeds(int, int)}, as {@link #run} does. */
  public static void forEachSeed(int small, int full, SeededTest test) {
    seeds(small, full).forEach(seed -> run(seed, test));
  }

  /** Runs {@code test} with each of {@code seeds}, and returns the mean of its results. */
  public static double mean(LongStream seeds, CountingTest test) {
    LongSummaryStatistics results = new LongSummaryStatistics();
    seeds.forEach(each -> run(each, seed -> results.accept(test.run(seed))));
    return results.getAverage();
  }

  /**
   * Runs {@code test} with one seed.
   *
   * @throws AssertionError if the test fails. The message has the command that repeats the failure
   */
  public static void run(long seed, SeededTest test) {
    try {
      test.run(seed);
    } catch (TestAbortedException e) {
      throw e;
    } catch (Exception | AssertionError e) {
      throw failure(seed, e);
    }
  }

  /** As {@link #run}, for a test with a result. */
  public static <T> T get(long seed, LongFunction<T> test) {
    try {
      return test.apply(seed);
    } catch (TestAbortedException e) {
      throw e;
    } catch (RuntimeException | AssertionError e) {
      throw failure(seed, e);
    }
  }

  private static AssertionError failure(long seed, Throwable cause) {
    return new AssertionError(
        "seed " + seed + " failed: " + cause + "\nRepeat it with: " + commandFor(seed), cause);
  }

  private static LongStream parse(String seeds) {
    if (!seeds.matches("\\d{1,18}(\\.\\.\\d{1,18})?")) {
      throw new IllegalArgumentException(
          "test.seed must be a number or a range such as 100..199, was '" + seeds + "'");
    }
    String[] ends = seeds.split("\\.\\.", -1);
    long first = Long.parseLong(ends[0]);
    long last = Long.parseLong(ends[ends.length - 1]);
    if (last < first) {
      throw new IllegalArgumentException(
          "test.seed must not end before it begins, was '" + seeds + "'");
    }
    return LongStream.rangeClosed(first, last);
  }

  private static String commandFor(long seed) {
    String test =
        StackWalker.getInstance()
            .walk(frames ->
                frames
                    .map(frame -> frame.getClassName().replaceAll(".*\\.|\\$.*", ""))
                    .filter(name -> name.endsWith("Test"))
                    .findFirst())
            .orElse("CLASS");
    return "mvn -Padapters -pl %s -am -Dtest=%s -Dsurefire.failIfNoSpecifiedTests=false"
            .formatted(module(), test)
        + (isFull() ? " -Dtest.scale=full" : "")
        + " -Dtest.seed=%s verify".formatted(seed);
  }

  /** The working directory, relative to the root of the project. */
  private static String module() {
    Path module = Path.of("").toAbsolutePath();
    for (Path root = module.getParent(); root != null; root = root.getParent()) {
      if (Files.isDirectory(root.resolve(".mvn"))) {
        return root.relativize(module).toString();
      }
    }
    return ".";
  }
}
