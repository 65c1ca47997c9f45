package io.quorate.examples;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaCodeUnit;
import com.tngtech.archunit.core.domain.JavaMember;
import com.tngtech.archunit.core.domain.JavaMethod;
import com.tngtech.archunit.core.domain.JavaModifier;
import io.quorate.core.OperationException;
import io.quorate.core.Registration;
import io.quorate.core.storage.StorageException;
import io.quorate.resilience.GuardException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds deviations from the conventions of the API, which the manual states. */
final class Conventions {
  private static final Pattern EXPORT = Pattern.compile("exports ([\\w.]+);");
  private static final List<Class<?>> FAILURES =
      List.of(
          IllegalArgumentException.class,
          IllegalStateException.class,
          OperationException.class,
          StorageException.class,
          GuardException.class);

  private Conventions() {}

  /** The packages that the modules export to applications. */
  static Set<String> apiPackages() throws IOException {
    Set<String> packages = new TreeSet<>();
    for (String module : LibraryModules.FOLDERS) {
      String text = Files.readString(Path.of("..", module, "src/main/java/module-info.java"));
      EXPORT.matcher(text).results().forEach(export -> packages.add(export.group(1)));
    }
    return packages;
  }

  /** The public types of the API packages. */
  static List<JavaClass> exported(Collection<JavaClass> classes) throws IOException {
    Set<String> packages = apiPackages();
    return classes.stream()
        .filter(type -> packages.contains(type.getPackageName()) && isPublic(type))
        .toList();
  }

  private static boolean isPublic(JavaClass type) {
    return type.getModifiers().contains(JavaModifier.PUBLIC)
        && type.getEnclosingClass().map(Conventions::isPublic).orElse(true);
  }

  /** The closeable types that a static method or a builder opens. */
  static List<String> opened(Collection<JavaClass> types) {
    return types.stream()
        .flatMap(type -> type.getMethods().stream())
        .filter(method ->
            method.getName().matches("open.*|remote")
                && method.getModifiers().contains(JavaModifier.PUBLIC))
        .filter(method ->
            method.getModifiers().contains(JavaModifier.STATIC)
                || method.getOwner().getName().endsWith("Builder"))
        .flatMap(method -> method.getReturnType().getAllInvolvedRawTypes().stream())
        .filter(type -> type.isAssignableTo(AutoCloseable.class))
        .map(JavaClass::getSimpleName)
        .distinct()
        .toList();
  }

  /** One line {@code NAME: RULE} for each deviation. Deprecated methods are ignored. */
  static Set<String> deviations(Collection<JavaClass> types) {
    Set<String> found = new TreeSet<>();
    for (JavaClass type : types) {
      if (type.isAssignableTo(Throwable.class)
          && FAILURES.stream().noneMatch(type::isAssignableTo)) {
        found.add(type.getSimpleName() + ": extend a common exception");
      }
      if (type.isAssignableTo(Throwable.class)
          && type.tryGetMethod("mayHaveTakenEffect").isPresent()
          && !type.isAssignableTo(BooleanSupplier.class)) {
        found.add(type.getSimpleName() + ": answer hadNoEffect");
      }
      for (JavaMethod method : type.getMethods()) {
        if (method.getModifiers().contains(JavaModifier.PUBLIC)
            && !method.isAnnotatedWith(Deprecated.class)) {
          violatedRule(method)
              .ifPresent(
                  rule -> found.add(type.getSimpleName() + "." + method.getName() + ": " + rule));
        }
      }
    }
    return found;
  }

  private static Optional<String> violatedRule(JavaMethod method) {
    String name = method.getName();
    JavaClass result = method.getRawReturnType();
    List<JavaClass> parameters = method.getRawParameterTypes();
    boolean isFuture = result.isAssignableTo(CompletionStage.class);
    boolean isStatic = method.getModifiers().contains(JavaModifier.STATIC);
    boolean takesListener =
        parameters.stream().anyMatch(type -> type.getName().matches(".*(Consumer|Listener)"));
    boolean createsCloseable =
        method.getReturnType().getAllInvolvedRawTypes().stream()
            .anyMatch(type -> type.isAssignableTo(AutoCloseable.class));
    boolean isOnNode =
        parameters.stream()
            .anyMatch(type -> type.getSimpleName().matches("Environment|Raft|ConsistentStore"));
    boolean endsBuilder =
        method.getOwner().getSimpleName().endsWith("Builder") && !name.equals("build");
    if (createsCloseable && (isStatic ? isOnNode : endsBuilder) && !name.matches("open.*|remote")) {
      return Optional.of("open");
    }
    if (isFuture && name.matches("opened|started|joined|begun|connected|await(Ready|Start).*")) {
      return Optional.of("ready");
    }
    if (isFuture && name.matches("closed|stopped|finished|terminated|done|await(End|Term).*")) {
      return Optional.of("ended");
    }
    if (method.getOwner().isAssignableTo(AutoCloseable.class)
        && name.matches("stop|dispose|destroy|terminate|closeAsync")) {
      return Optional.of("close");
    }
    if (takesListener
        && name.matches("on[A-Z].*|subscribe|add.*Listener|listen")
        && !(name.equals("listen") && result.isAssignableTo(Registration.class))) {
      return Optional.of("listen");
    }
    return parameters.stream().anyMatch(type -> type.isEquivalentTo(TimeUnit.class))
        ? Optional.of("Duration")
        : Optional.empty();
  }

  /** Pairs of a package and a package that it depends on. */
  private static Set<List<String>> uses(Collection<JavaClass> classes) {
    Set<List<String>> uses = new HashSet<>();
    for (JavaClass type : classes) {
      type.getDirectDependenciesFromSelf()
          .forEach(use ->
              uses.add(List.of(type.getPackageName(), use.getTargetClass().getPackageName())));
    }
    return uses;
  }

  /**
   * The top-level classes of API packages that use an implementation package outside static code.
   * An implementation package is not part of the API, and depends on the API package in turn.
   */
  static Set<String> implementationUsers(Collection<JavaClass> classes, Set<String> api) {
    Set<List<String>> uses = uses(classes);
    Set<String> found = new TreeSet<>();
    for (JavaClass type : classes) {
      String own = type.getPackageName();
      if (api.contains(own)
          && usedByInstances(type)
              .map(JavaClass::getPackageName)
              .anyMatch(other -> !api.contains(other) && uses.contains(List.of(other, own)))) {
        found.add(type.getName().substring(own.length() + 1).replaceAll("\\$.*", ""));
      }
    }
    return found;
  }

  private static Stream<JavaClass> usedByInstances(JavaClass type) {
    List<JavaClass> used = new ArrayList<>(type.getRawInterfaces());
    type.getRawSuperclass().ifPresent(used::add);
    for (JavaMember member : type.getMembers()) {
      if (!member.getModifiers().contains(JavaModifier.STATIC)) {
        used.addAll(member.getAllInvolvedRawTypes());
        if (member instanceof JavaCodeUnit code) {
          code.getAccessesFromSelf().forEach(access -> used.add(access.getTargetOwner()));
        }
      }
    }
    return used.stream();
  }

  /** Pairs of packages that depend on each other, unless one of them is below the other. */
  static Set<String> mutualPackages(Collection<JavaClass> classes) {
    Set<List<String>> uses = uses(classes);
    Set<String> found = new TreeSet<>();
    for (List<String> use : uses) {
      String from = use.get(0);
      String to = use.get(1);
      if (from.compareTo(to) < 0
          && !to.startsWith(from + ".")
          && uses.contains(List.of(to, from))) {
        found.add(from + " and " + to);
      }
    }
    return found;
  }
}
