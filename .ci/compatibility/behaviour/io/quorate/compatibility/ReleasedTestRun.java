package io.quorate.compatibility;

import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TagFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs test classes: {@code TAG_EXPRESSION CLASS...}. Prints {@code FAILED Class#method} for each
 * failure, and {@code RAN N} at the end. The caller judges the failures.
 */
public final class ReleasedTestRun implements TestExecutionListener {
  private final PrintStream out = System.out; // Some tests replace it.
  private final AtomicInteger ran = new AtomicInteger();

  private ReleasedTestRun() {}

  public static void main(String[] arguments) {
    List<String> classes = Stream.of(arguments).skip(1).toList();
    ReleasedTestRun run = new ReleasedTestRun();
    LauncherFactory.create()
        .execute(
            LauncherDiscoveryRequestBuilder.request()
                .selectors(classes.stream().map(DiscoverySelectors::selectClass).toList())
                .filters(TagFilter.includeTags(arguments[0]))
                .configurationParameter("junit.jupiter.execution.timeout.default", "20 m")
                .build(),
            run);
    run.out.println("\nRAN " + run.ran);
    System.exit(0);
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    if (test.isTest() && result.getStatus() != TestExecutionResult.Status.ABORTED) {
      ran.incrementAndGet();
    }
    if (result.getStatus() == TestExecutionResult.Status.FAILED) {
      out.println("\nFAILED " + nameOf(test));
      result.getThrowable().ifPresent(cause -> cause.printStackTrace(out));
    }
  }

  private static String nameOf(TestIdentifier test) {
    Object source = test.getSource().orElse(null);
    if (source instanceof MethodSource method) {
      return method.getClassName() + "#" + method.getMethodName();
    }
    return source instanceof ClassSource type ? type.getClassName() : test.getUniqueId();
  }
}
