package io.quorate.compatibility;

import java.io.PrintStream;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs test classes: {@code CLASS...}. Prints {@code FAILED NAME} for each failure, which the
 * caller judges. The exit code is 1 if a class has run no test.
 */
public final class ReleasedTestRun implements TestExecutionListener {
  /** These tests compare a page with the sources of its release, and run no program. */
  private static final String TEXT_ONLY = "every_snippet_for_an_adapter_stands_in_a_test_of_it";

  private final PrintStream out = System.out; // Some tests replace it.
  private final Set<String> unseen;
  private int ran;

  private ReleasedTestRun(String[] classes) {
    unseen = new TreeSet<>(Set.of(classes));
  }

  public static void main(String[] classes) {
    ReleasedTestRun run = new ReleasedTestRun(classes);
    LauncherFactory.create()
        .execute(
            LauncherDiscoveryRequestBuilder.request()
                .selectors(Stream.of(classes).map(DiscoverySelectors::selectClass).toList())
                .filters(
                    (PostDiscoveryFilter)
                        test ->
                            FilterResult.includedIf(!test.getDisplayName().startsWith(TEXT_ONLY)))
                .configurationParameter("junit.jupiter.execution.timeout.default", "10 m")
                .build(),
            run);
    run.out.println(
        "\n" + (run.unseen.isEmpty() ? run.ran + " tests" : "no test of " + run.unseen));
    System.exit(run.unseen.isEmpty() ? 0 : 1);
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    MethodSource method =
        test.getSource().orElse(null) instanceof MethodSource source ? source : null;
    if (test.isTest() && method != null) {
      ran++;
      unseen.remove(method.getClassName());
    }
    // An aborted test has not shown that its program works.
    if (result.getStatus() != TestExecutionResult.Status.SUCCESSFUL) {
      boolean named = method == null || test.getDisplayName().contains(".md:");
      out.println("\nFAILED " + (named ? test.getDisplayName() : nameOf(method)));
      result.getThrowable().ifPresent(cause -> cause.printStackTrace(out));
    }
  }

  private static String nameOf(MethodSource method) {
    return method.getJavaClass().getSimpleName() + "#" + method.getMethodName();
  }
}
