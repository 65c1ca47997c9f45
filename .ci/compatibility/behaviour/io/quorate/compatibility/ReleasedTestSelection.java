package io.quorate.compatibility;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.nio.file.Path;
import java.util.List;

/**
 * Prints the test classes that use only exported API: {@code JARS TEST_CLASSES}. The release's jars
 * must be on the class path too.
 */
public final class ReleasedTestSelection {
  private ReleasedTestSelection() {}

  public static void main(String[] arguments) {
    ExportedApi api = new ExportedApi(Path.of(arguments[0]));
    JavaClasses compiled = new ClassFileImporter().importPath(arguments[1]);
    List<JavaClass> tests =
        compiled.stream()
            .filter(type -> type.isTopLevelClass() && type.getName().endsWith("Test"))
            .filter(type -> !type.getModifiers().contains(JavaModifier.ABSTRACT))
            .toList();
    List<String> selected =
        tests.stream()
            .filter(test -> api.sufficesFor(test, compiled))
            .map(JavaClass::getName)
            .sorted()
            .toList();
    selected.forEach(System.out::println);
    System.err.println(selected.size() + " of " + tests.size() + " classes use only exported API");
  }
}
