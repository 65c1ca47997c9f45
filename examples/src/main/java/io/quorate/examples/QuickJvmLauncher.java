package io.quorate.examples;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import org.slf4j.LoggerFactory;

/**
 * Runs a program in a JVM that uses only the quick compiler. For much code that runs for only a
 * minute, profiling and optimizing take more CPU time than they save. A jar cannot carry options
 * for its JVM, so this needs a second process.
 */
final class QuickJvmLauncher {
  private static final String IS_CHILD = "quorate.examples.child";

  private QuickJvmLauncher() {}

  /**
   * Runs {@link Main} with {@code args}, and returns its exit code. Empty if the caller must run
   * the program itself, as in any JVM that was started with options.
   */
  static OptionalInt run(String[] args) {
    if (Boolean.getBoolean(IS_CHILD)) {
      // A parent that is killed cannot stop its child.
      ProcessHandle.current().parent().ifPresent(its -> its.onExit().thenRun(() -> System.exit(1)));
      return OptionalInt.empty();
    }
    if (!ManagementFactory.getRuntimeMXBean().getInputArguments().isEmpty()
        || !ClassLoader.getSystemClassLoader().equals(Main.class.getClassLoader())) {
      return OptionalInt.empty();
    }
    try {
      Process child = new ProcessBuilder(command(args)).inheritIO().start();
      Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(child), "stop-child"));
      return OptionalInt.of(child.onExit().join().exitValue());
    } catch (IOException e) {
      LoggerFactory.getLogger(QuickJvmLauncher.class).warn("no second JVM, running in this one", e);
      return OptionalInt.empty();
    }
  }

  private static List<String> command(String[] args) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.add("-XX:TieredStopAtLevel=1");
    command.add("--enable-native-access=ALL-UNNAMED");
    command.add("-D" + IS_CHILD + "=true");
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
    command.addAll(List.of(args));
    return command;
  }

  private static void stop(Process child) {
    // Elsewhere the child would be killed before it has tidied up; Ctrl-C reaches it directly.
    if (child.supportsNormalTermination()) {
      child.destroy();
    }
    Runtime.getRuntime().halt(child.onExit().join().exitValue());
  }
}
