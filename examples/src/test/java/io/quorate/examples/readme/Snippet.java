package io.quorate.examples.readme;

import com.sun.source.util.JavacTask;
import io.quorate.examples.readme.Readme.Block;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.StringWriter;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.net.URI;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileManager;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;

/**
 * A Java block of a README, made into a class. What it may use without saying so: the packages of
 * the block's module, of core and of {@code Cluster}, and what the setting that is named above it
 * declares. The mark above it is {@code setting: NAME}, or {@code run by: TEST} for a class that
 * another test runs, or {@code prints} for a program whose output the page states.
 */
final class Snippet {
  private static final Pattern MARK =
      Pattern.compile("(setting: (\\w+))?|run by: (\\w+Test)|prints");
  private static final Pattern FILE_NAME = Pattern.compile("// (\\w+)\\.java\n");
  private static final List<String> JDK =
      List.of("java.io", "java.net", "java.nio.file", "java.time", "java.util",
          "java.util.concurrent", "java.util.function");
  private static final List<String> CORE =
      List.of("", ".codec", ".membership", ".pubsub", ".sim", ".storage", ".transport", ".wal");
  private static final Map<String, List<String>> MODULES =
      Map.of(
          "core", List.of(),
          "partitioning", List.of(""),
          "resilience", List.of("", ".balance", ".serving"),
          "consensus",
              List.of(".coordination", ".election", ".raft", ".sharded", ".store", ".topic"),
          "replication",
              List.of(
                  "", ".checkpoint", ".crdt", ".data", ".eventual", ".parameters", ".quorum",
                  ".training"),
          "examples", List.of());

  /** The guide combines modules, so its snippets may use these packages too. */
  private static final List<String> GUIDE =
      List.of(
          "consensus.coordination",
          "consensus.raft",
          "consensus.store",
          "replication.checkpoint",
          "replication.eventual",
          "replication.quorum",
          "resilience.balance");

  private static final JavaCompiler COMPILER = ToolProvider.getSystemJavaCompiler();

  /** Shared, so that the jars of the class path are indexed only once. */
  private static final JavaFileManager FILES = COMPILER.getStandardFileManager(null, null, null);

  private final Block block;
  private final Matcher mark;

  /**
   * Reads the mark.
   *
   * @throws IllegalArgumentException if it has another form
   */
  Snippet(Block block) {
    this.block = block;
    this.mark = MARK.matcher(block.mark());
    if (!mark.matches()) {
      throw new IllegalArgumentException(block.where() + ": no such mark: " + block.mark());
    }
  }

  /** Returns whether it is a class of its own rather than some statements. */
  boolean isWhole() {
    // A record without a body may be local to the statements that follow it.
    String text = block.text().replaceAll("(?m)^record .*\\{}$", "");
    return isCompact()
        || text.matches("(?s).*(^|\n)(public |final )*(class|record|interface) .*");
  }

  private boolean isCompact() {
    return block.text().lines().anyMatch(line -> line.startsWith("void main("));
  }

  /** The test that runs this snippet instead of {@link #run}. */
  Optional<String> runner() {
    return Optional.ofNullable(mark.group(3));
  }

  /**
   * The name of the class that a whole snippet declares, or that is made of another one. A compact
   * source file may name itself in its first line, as {@code // Hello.java}.
   */
  String className() {
    Matcher file = FILE_NAME.matcher(block.text());
    if (file.lookingAt()) {
      return file.group(1);
    }
    return isWhole() && !isCompact()
        ? block.text().replaceFirst("(?s).*?(class|record|interface) (\\w+).*", "$2")
        : "Snippet" + block.line();
  }

  String source() {
    StringBuilder source = new StringBuilder();
    if (!block.text().contains("import ")) {
      imports(source);
    }
    if (isWhole()) {
      return source.append(block.text()).toString();
    }
    String setting =
        mark.group(2) == null
            ? Setting.class.getName()
            : "io.quorate.examples.readme.settings." + mark.group(2);
    return source
        .append("public class ").append(className()).append(" extends ").append(setting)
        .append(" {\n  @Override public void run() throws Exception {\n")
        .append(block.text())
        .append("  }\n}\n")
        .toString();
  }

  private void imports(StringBuilder source) {
    JDK.forEach(name -> source.append("import ").append(name).append(".*;\n"));
    if (!block.module().equals("partitioning") && !block.module().equals("resilience")) {
      CORE.forEach(name -> source.append("import io.quorate.core").append(name).append(".*;\n"));
      source.append("import io.quorate.consensus.cluster.*;\n");
      source.append("import static io.quorate.core.Blocking.await;\n");
    }
    if (block.folder().equals("replication/models")) {
      source.append("import io.quorate.models.*;\nimport io.quorate.resilience.Deadline;\n");
    }
    String module = block.module();
    for (String name : MODULES.getOrDefault(module, List.of())) {
      source.append("import io.quorate.").append(module).append(name).append(".*;\n");
    }
    if (module.isEmpty()) {
      source.append("import io.quorate.resilience.Guard;\nimport io.quorate.resilience.Retry;\n");
    }
    if (module.equals("examples")) {
      GUIDE.forEach(name -> source.append("import io.quorate.").append(name).append(".*;\n"));
    }
    source.append("import static org.assertj.core.api.Assertions.*;\n");
  }

  /**
   * Compiles it into {@code directory}.
   *
   * @return what the compiler says against it; empty if it compiles and drops no future
   */
  String compile(Path directory) {
    StringWriter messages = new StringWriter();
    List<String> options =
        List.of(
            "-d", directory.toString(), "-cp", System.getProperty("java.class.path"),
            "-proc:none");
    JavacTask task =
        (JavacTask) COMPILER.getTask(messages, FILES, null, options, null, List.of(file()));
    List<String> dropped = SampleFutures.of(task);
    return task.call() && dropped.isEmpty()
        ? ""
        : block.where() + "\n" + messages + String.join("\n", dropped);
  }

  private JavaFileObject file() {
    URI name = URI.create("string:///" + className() + ".java");
    String source = source();
    return new SimpleJavaFileObject(name, JavaFileObject.Kind.SOURCE) {
      @Override
      public CharSequence getCharContent(boolean ignoreEncodingErrors) {
        return source;
      }
    };
  }

  /** Runs the compiled snippet, and returns its standard output without surrounding blanks. */
  String output(Path directory) throws Exception {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream before = System.out;
    System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try {
      run(directory);
    } finally {
      System.setOut(before);
    }
    return printed.toString(StandardCharsets.UTF_8).strip();
  }

  /** Runs what {@link #compile} put into {@code directory}. */
  void run(Path directory) throws Exception {
    URL[] urls = {directory.toUri().toURL()};
    try (URLClassLoader loader = new URLClassLoader(urls, Snippet.class.getClassLoader())) {
      Class<?> type = loader.loadClass(className());
      if (isCompact()) {
        Constructor<?> constructor = type.getDeclaredConstructor();
        Method main = type.getDeclaredMethod("main");
        constructor.setAccessible(true);
        main.setAccessible(true);
        main.invoke(constructor.newInstance());
        return;
      } else if (isWhole()) {
        type.getMethod("main", String[].class).invoke(null, (Object) new String[0]);
        return;
      }
      Setting setting = (Setting) type.getDeclaredConstructor().newInstance();
      try {
        setting.run();
      } finally {
        setting.after();
      }
    } catch (IOException e) {
      throw new IOException(String.format(Locale.ROOT, "%s cannot be run", block.where()), e);
    }
  }
}
