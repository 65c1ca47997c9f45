package io.quorate.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Adapters use only packages that a library exports to them. They are compiled on the class path,
 * where the compiler does not check this, but applications may run them as modules.
 */
class AdapterImportsTest {
  private static final Path ROOT = Path.of("..");

  private static final Pattern EXPORT =
      Pattern.compile("exports\\s+([\\w.]+)(?:\\s+to\\s+([\\w.,\\s]+))?;");

  private static final Pattern MODULE =
      Pattern.compile("<Automatic-Module-Name>([\\w.]+)</Automatic-Module-Name>");

  /** A type of the library with its package, in an import, in code or in Javadoc. */
  private static final Pattern TYPE = Pattern.compile("\\b(io\\.quorate(?:\\.[a-z]\\w*)+)\\.[A-Z]");

  /** The packages of the libraries, each with the modules that may use it. */
  private final Map<String, Predicate<String>> packages = new TreeMap<>();

  AdapterImportsTest() throws IOException {
    for (String library : LibraryModules.FOLDERS) {
      Path sources = ROOT.resolve(library).resolve("src/main/java");
      for (Path source : files(sources, ".java")) {
        if (!source.getParent().equals(sources)) {
          String name = sources.relativize(source.getParent()).toString().replace('/', '.');
          packages.put(name, module -> false);
        }
      }
      EXPORT
          .matcher(Files.readString(sources.resolve("module-info.java")))
          .results()
          .forEach(export -> {
            String users = export.group(2);
            packages.put(
                export.group(1),
                module -> users == null || List.of(users.split("[,\\s]+")).contains(module));
          });
    }
  }

  private static List<Path> files(Path directory, String ending) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      return files
          .filter(path -> path.toString().endsWith(ending))
          .filter(path -> !path.toString().matches(".*/(target|\\.ci|test)/.*"))
          .toList();
    }
  }

  /** The packages in {@code source} that are not exported to {@code module}. */
  private List<String> hidden(String source, String module) {
    return TYPE.matcher(source)
        .results()
        .map(type -> type.group(1))
        .filter(name -> packages.containsKey(name))
        .filter(name -> !packages.get(name).test(module))
        .distinct()
        .toList();
  }

  @Test
  void adapters_use_only_packages_that_are_exported_to_them() throws IOException {
    List<String> violations = new ArrayList<>();
    List<String> modules = new ArrayList<>();
    for (Path pom : files(ROOT, "pom.xml")) {
      Matcher module = MODULE.matcher(Files.readString(pom));
      if (module.find()) {
        modules.add(module.group(1));
        for (Path source : files(pom.getParent(), ".java")) {
          for (String each : hidden(Files.readString(source), module.group(1))) {
            violations.add(source + " uses " + each);
          }
        }
      }
    }

    assertThat(violations).isEmpty();
    assertThat(modules).contains("io.quorate.kafka", "io.quorate.spring").hasSizeGreaterThan(10);
  }

  /** The control: the rule finds what it forbids. */
  @Test
  void packages_that_are_hidden_or_exported_to_others_are_found() {
    String imports =
        """
        import io.quorate.core.NodeId;
        import io.quorate.core.future.FailureInspector;
        import io.quorate.replication.quorum.node.AgreedPlacementRegister;
        """;

    assertThat(hidden(imports, "io.quorate.redis"))
        .containsExactly("io.quorate.core.future", "io.quorate.replication.quorum.node");
    assertThat(hidden(imports, "io.quorate.kafka"))
        .containsExactly("io.quorate.replication.quorum.node");
  }
}
