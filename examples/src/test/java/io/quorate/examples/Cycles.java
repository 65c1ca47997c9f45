package io.quorate.examples;

import com.tngtech.archunit.core.domain.JavaClass;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Finds source files of one package that all depend on each other. */
final class Cycles {
  private Cycles() {}

  /** The largest cycle within any package whose name begins with {@code prefix}. */
  static List<String> largest(Collection<JavaClass> classes, String prefix) {
    Map<String, Set<String>> uses = new TreeMap<>();
    for (JavaClass type : classes) {
      if (type.getPackageName().startsWith(prefix)) {
        Set<String> used = uses.computeIfAbsent(fileOf(type), file -> new TreeSet<>());
        type.getDirectDependenciesFromSelf().stream()
            .map(dependency -> dependency.getTargetClass().getBaseComponentType())
            .filter(target -> target.getPackageName().equals(type.getPackageName()))
            .forEach(target -> used.add(fileOf(target)));
      }
    }
    return largest(uses);
  }

  /** The largest strongly connected component of a graph, sorted; empty if the graph is empty. */
  static List<String> largest(Map<String, Set<String>> uses) {
    Map<String, Set<String>> reached = new TreeMap<>();
    uses.keySet().forEach(file -> reached.put(file, reachable(file, uses)));
    return reached.entrySet().stream()
        .map(from ->
            from.getValue().stream()
                .filter(to -> reached.getOrDefault(to, Set.of()).contains(from.getKey()))
                .toList())
        .max(Comparator.comparingInt(List::size))
        .orElse(List.of());
  }

  private static Set<String> reachable(String first, Map<String, Set<String>> uses) {
    Set<String> found = new TreeSet<>();
    Deque<String> open = new ArrayDeque<>(List.of(first));
    while (!open.isEmpty()) {
      String file = open.pop();
      if (found.add(file)) {
        open.addAll(uses.getOrDefault(file, Set.of()));
      }
    }
    return found;
  }

  private static String fileOf(JavaClass type) {
    return type.getName().replaceAll("\\$.*", "");
  }

  /** The other files on which {@code type} depends, directly or not, and which depend on it. */
  static List<String> through(Collection<JavaClass> classes, String type) {
    Map<String, Set<String>> uses = new TreeMap<>();
    for (JavaClass each : classes) {
      Set<String> used = uses.computeIfAbsent(fileOf(each), file -> new TreeSet<>());
      each.getDirectDependenciesFromSelf()
          .forEach(use -> used.add(fileOf(use.getTargetClass().getBaseComponentType())));
    }
    return reachable(type, uses).stream()
        .filter(file -> !file.equals(type) && reachable(file, uses).contains(type))
        .toList();
  }
}
