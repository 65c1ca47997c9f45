package io.quorate.examples;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The compiled main classes of the libraries, for tests that check the structure of the code. */
final class LibraryClasses {
  static final JavaClasses LIBRARIES =
      new ClassFileImporter()
          .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
          .withImportOption(location -> !location.contains("testkit"))
          .importPackages(
              "io.quorate.core",
              "io.quorate.partitioning",
              "io.quorate.resilience",
              "io.quorate.consensus",
              "io.quorate.replication");

  static final List<JavaClass> LIBRARIES_AND_MODELS =
      Stream.concat(
              LIBRARIES.stream(),
              new ClassFileImporter()
                      .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
                      .importPackages("io.quorate.models")
                      .stream())
          .toList();

  private LibraryClasses() {}

  /** Imports a class that breaks a rule on purpose, as the control of a check. */
  static List<JavaClass> classes(Class<?> planted) {
    return List.copyOf(new ClassFileImporter().importClasses(planted));
  }

  static String topLevel(JavaClass each) {
    return each.getName().replaceAll("\\$.*", "");
  }

  /** Returns the lines {@code CLASS: ...} whose class is not permitted. */
  static List<String> outside(List<String> found, Map<String, String> permitted) {
    return found.stream()
        .filter(line -> !permitted.containsKey(line.substring(0, line.indexOf(':'))))
        .toList();
  }
}
