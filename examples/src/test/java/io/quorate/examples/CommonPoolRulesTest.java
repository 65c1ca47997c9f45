package io.quorate.examples;

import static io.quorate.examples.LibraryClasses.classes;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * No call of the library waits for the common pool, which a single blocked task of the application
 * occupies on a small machine. Examines all modules that have been built, including the adapters.
 */
@Tag("slow")
class CommonPoolRulesTest {
  private static final Pattern ALWAYS =
      Pattern.compile(
          "java\\.net\\.http\\.HttpClient\\.sendAsync|java\\.util\\.concurrent\\.ForkJoinPool\\.commonPool"
              + "|java\\.util\\.[\\w.]+\\.parallel\\w*");
  private static final Pattern WITHOUT_EXECUTOR =
      Pattern.compile(
          "java\\.util\\.concurrent\\.Complet(ableFuture|ionStage)\\.(\\w+Async|delayedExecutor)");

  /** No blocking call accepts push promises, and a wrapped client needs its caller's thread. */
  private static final String PERMITTED = "io.quorate.clients.HttpSender.sendFromThisThread";

  @Test
  void no_module_uses_the_common_pool() throws IOException {
    List<Path> modules;
    try (Stream<Path> folders =
        Files.find(Path.of(".."), 5, (path, about) -> path.endsWith("target/classes"))) {
      modules =
          folders
              .filter(path -> !path.startsWith("../examples") && !path.startsWith("../target"))
              .toList();
    }

    assertThat(modules).hasSizeGreaterThan(LibraryModules.FOLDERS.size());
    assertThat(modules)
        .flatMap(module -> uses(new ClassFileImporter().importPath(module)))
        .isEmpty();
  }

  @Test
  void each_use_is_found_where_it_is_planted() {
    assertThat(uses(classes(Culprit.class))).hasSize(5);
  }

  private static List<String> uses(Collection<JavaClass> classes) {
    return classes.stream()
        .flatMap(each -> each.getAccessesFromSelf().stream())
        .filter(
            access -> usesPool(access) && !access.getOrigin().getFullName().startsWith(PERMITTED))
        .map(JavaAccess::getDescription)
        .toList();
  }

  private static boolean usesPool(JavaAccess<?> access) {
    String target = access.getTargetOwner().getName() + "." + access.getName();
    return ALWAYS.matcher(target).matches()
        || (WITHOUT_EXECUTOR.matcher(target).matches()
            && !access.getTarget().getFullName().contains("java.util.concurrent.Executor"));
  }

  private static final class Culprit {
    @SuppressWarnings("unused") // only its bytecode is read
    List<Object> use(HttpClient client, HttpRequest request) {
      return List.of(
          client.sendAsync(request, HttpResponse.BodyHandlers.discarding()),
          CompletableFuture.runAsync(() -> {}),
          CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS),
          ForkJoinPool.commonPool(),
          Stream.of(1).parallel(),
          CompletableFuture.runAsync(() -> {}, Runnable::run));
    }
  }
}
