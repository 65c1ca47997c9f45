package io.quorate.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeModel;
import java.lang.classfile.MethodModel;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.MethodHandleEntry;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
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
    for (Path module : modules) {
      try (Stream<Path> files = Files.walk(module)) {
        assertThat(files.filter(file -> file.toString().endsWith(".class")))
            .flatMap(CommonPoolRulesTest::uses)
            .isEmpty();
      }
    }
  }

  @Test
  void each_use_is_found_where_it_is_planted() throws IOException {
    String file = Culprit.class.getName().replace('.', '/') + ".class";

    assertThat(uses(Path.of("target/test-classes", file))).hasSize(6);
  }

  private static List<String> uses(Path file) throws IOException {
    ClassModel type = ClassFile.of().parse(file);
    List<String> uses = new ArrayList<>();
    for (MethodModel method : type.methods()) {
      String origin =
          type.thisClass().asInternalName().replace('/', '.') + "." + method.methodName();
      method.code().stream()
          .flatMap(CodeModel::elementStream)
          .flatMap(CommonPoolRulesTest::targets)
          .filter(target -> usesPool(target) && !origin.startsWith(PERMITTED))
          .forEach(target -> uses.add(origin + " calls " + target.name()));
    }
    return uses;
  }

  /** The method that an instruction calls, or that its method reference names. */
  private static Stream<MemberRefEntry> targets(CodeElement instruction) {
    return switch (instruction) {
      case InvokeInstruction call -> Stream.of(call.method());
      case InvokeDynamicInstruction link ->
          link.invokedynamic().bootstrap().arguments().stream()
              .filter(MethodHandleEntry.class::isInstance)
              .map(handle -> ((MethodHandleEntry) handle).reference());
      default -> Stream.empty();
    };
  }

  private static boolean usesPool(MemberRefEntry target) {
    String name = target.owner().asInternalName().replace('/', '.') + "." + target.name();
    return ALWAYS.matcher(name).matches()
        || (WITHOUT_EXECUTOR.matcher(name).matches()
            && !target.type().stringValue().matches(".*Executor;.*\\).*"));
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
          (Supplier<ForkJoinPool>) ForkJoinPool::commonPool,
          CompletableFuture.runAsync(() -> {}, Runnable::run));
    }
  }
}
