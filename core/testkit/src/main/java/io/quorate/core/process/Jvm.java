package io.quorate.core.process;

import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The command line of a JVM with the JDK and the class path of the running test. Immutable. */
public final class Jvm {
  /** The options of {@link #quick}. They shorten the start, in which most code runs only once. */
  public static final List<String> QUICK =
      List.of(
          "-XX:TieredStopAtLevel=1",
          "-XX:CompileThresholdScaling=5",
          "-XX:+UseSerialGC",
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:-BytecodeVerificationRemote");

  private final List<String> options;
  private final String classPath;

  private Jvm(List<String> options, String classPath) {
    this.options = options;
    this.classPath = classPath;
  }

  /** A JVM with default settings, except for {@code options}. */
  public static Jvm of(String... options) {
    return new Jvm(List.of(options), System.getProperty("java.class.path"));
  }

  /** A JVM for programs that end before the optimizing compiler has paid for itself. */
  public static Jvm quick(String... options) {
    return of().withOptions(QUICK).withOptions(List.of(options));
  }

  /** Adds options after the present ones. */
  public Jvm withOptions(List<String> more) {
    return new Jvm(Stream.concat(options.stream(), more.stream()).toList(), classPath);
  }

  /** Puts {@code directory} first on the class path. */
  public Jvm withClasses(Path directory) {
    return new Jvm(options, directory + File.pathSeparator + classPath);
  }

  /** Prepares a process that runs {@code main}. Its command can take further arguments. */
  public ProcessBuilder process(Class<?> main, String... arguments) {
    return process(main.getName(), arguments);
  }

  /** As {@link #process(Class, String...)}, for a class that this JVM has not loaded. */
  public ProcessBuilder process(String main, String... arguments) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(options);
    command.addAll(List.of("-cp", classPath, main));
    command.addAll(List.of(arguments));
    return new ProcessBuilder(command);
  }
}
