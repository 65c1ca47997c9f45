package io.quorate.compatibility;

import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaModifier;
import java.lang.module.ModuleDescriptor;
import java.lang.module.ModuleFinder;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** The types and members of a release that a user's program can name. */
final class ExportedApi {
  private final Set<String> packages;

  /** Reads the exports of the modules in the folder {@code jars}. */
  ExportedApi(Path jars) {
    packages =
        ModuleFinder.of(jars).findAll().stream()
            .flatMap(module -> module.descriptor().exports().stream())
            .filter(export -> !export.isQualified())
            .map(ModuleDescriptor.Exports::source)
            .collect(Collectors.toSet());
  }

  /** Returns true if {@code test}, and each class of {@code tests} that it uses, needs no more. */
  boolean sufficesFor(JavaClass test, JavaClasses tests) {
    Set<JavaClass> seen = new HashSet<>(List.of(test));
    Deque<JavaClass> open = new ArrayDeque<>(seen);
    while (!open.isEmpty()) {
      JavaClass type = open.remove();
      Set<JavaClass> used = new HashSet<>();
      for (Dependency dependency : type.getDirectDependenciesFromSelf()) {
        used.add(dependency.getTargetClass().getBaseComponentType());
      }
      tests.stream().filter(each -> isNestedIn(each, type)).forEach(used::add);
      for (JavaClass target : used) {
        if (tests.contain(target.getName())) {
          if (seen.add(target)) {
            open.add(target);
          }
        } else if (!isExported(target)) {
          return false;
        }
      }
      for (JavaAccess<?> access : type.getAccessesFromSelf()) {
        if (!tests.contain(access.getTargetOwner().getName()) && !isExported(access)) {
          return false;
        }
      }
    }
    return true;
  }

  private static boolean isNestedIn(JavaClass type, JavaClass outer) {
    return type.getEnclosingClass().filter(outer::equals).isPresent();
  }

  private boolean isExported(JavaClass type) {
    return !isLibrary(type)
        || (packages.contains(type.getPackageName())
            && isVisible(type.getModifiers())
            && type.getEnclosingClass().map(this::isExported).orElse(true));
  }

  private static boolean isExported(JavaAccess<?> access) {
    return !isLibrary(access.getTargetOwner())
        || access.getTarget().resolveMember().stream()
            .allMatch(member -> isVisible(member.getModifiers()));
  }

  private static boolean isLibrary(JavaClass type) {
    return type.getPackageName().startsWith("io.quorate.");
  }

  private static boolean isVisible(Set<JavaModifier> modifiers) {
    return modifiers.contains(JavaModifier.PUBLIC) || modifiers.contains(JavaModifier.PROTECTED);
  }
}
