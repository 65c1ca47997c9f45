package io.quorate.compatibility;

import java.io.File;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;

/**
 * Upgrades four nodes of {@code 0f55ed9e} under load while some stores are not open: {@code
 * DIRECTORY OLD NEW}, the last two as class paths. The cluster must get its catalog, protect these
 * stores, and keep every acknowledged write and its models. The exit code is 1 otherwise.
 */
public final class CatalogUpgrade {
  private static final List<String> NAMES = List.of("a", "b", "c", "d");
  private static final int WRITES = 30;

  private final Path directory;
  private final String founders;
  private final Map<String, UnaryOperator<String>> nodes = new ConcurrentHashMap<>();

  /** Each element has the form {@code STORES KEY}. */
  private final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();

  private final Set<String> answers = new ConcurrentSkipListSet<>();
  private final AtomicInteger failed = new AtomicInteger();
  private volatile boolean loading = true;

  private CatalogUpgrade(Path directory) throws IOException {
    this.directory = directory;
    List<String> all = new ArrayList<>();
    for (int port = 27_100; all.size() < NAMES.size(); port++) {
      try (ServerSocket free = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        all.add(NAMES.get(all.size()) + "=127.0.0.1:" + free.getLocalPort());
      } catch (BindException taken) {
        System.out.println("port " + port + " is taken");
      }
    }
    this.founders = String.join(",", all);
  }

  public static void main(String[] arguments) {
    try {
      new CatalogUpgrade(Path.of(arguments[0])).run(loader(arguments[1]), loader(arguments[2]));
    } catch (Exception e) {
      System.out.print("BROKEN ");
      e.printStackTrace(System.out);
      Runtime.getRuntime().halt(1);
    }
    Runtime.getRuntime().halt(0);
  }

  private static ClassLoader loader(String classPath) throws IOException {
    List<URL> urls = new ArrayList<>();
    for (String entry : classPath.split(File.pathSeparator)) {
      urls.add(Path.of(entry).toUri().toURL());
    }
    return new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
  }

  private void run(ClassLoader old, ClassLoader now) throws Exception {
    for (String name : NAMES) {
      start(name, old);
    }
    everywhere("open monthly", "open obsolete", "ready");
    for (int i = 0; i < WRITES; i++) {
      put("a", "monthly k" + i);
    }
    release("a", "first");
    // The release has waited only for its caller. From here on, no node may lack the model.
    await(
        "a node does not load the first model",
        () -> nodes.values().stream().allMatch(node -> node.apply("serves ada").equals("true")));
    awaitServing("first");
    Thread writer = new Thread(this::write);
    writer.start();
    for (String name : NAMES) {
      restart(name, old);
    }
    for (String name : NAMES) {
      restart(name, now);
      awaitServing("first");
      // Nodes of both releases begin a release, and roll it back.
      String caller = name.equals("b") ? "a" : "d";
      release(caller, "after-" + name);
      awaitServing("after-" + name);
      nodes.get(caller).apply("rollback after-" + name);
      awaitServing("first");
    }
    release("a", "last");
    awaitServing("last");
    expect("the removal ignored an unopened store", "remove d", "quorum/monthly-q is not open");
    expect("the catalog is incomplete", "catalog", "eventual/monthly-e", "sharded/monthly-s");

    restart("c", old);
    awaitServing("last");
    expect(
        "a drop ignored a downgraded node", "drop quorum/obsolete-q", "needs this release on [c]");
    everywhere("open monthly", "open obsolete", "ready");
    expect("a mixed cluster cannot remove a node", "remove d", "done");
    nodes.remove("d").apply("close");
    for (String name : NAMES.subList(0, 3)) {
      restart(name, now);
    }
    for (String entry : List.of("quorum/obsolete-q", "eventual/obsolete-e", "sharded/obsolete-s")) {
      expect("the drop has failed", "drop " + entry, "{}");
    }
    await(
        "dropped files remain",
        () ->
            Files.notExists(directory.resolve("b/obsolete-q/cells"))
                && Files.notExists(directory.resolve("b/obsolete-e")));

    loading = false;
    writer.join();
    everywhere("open monthly", "ready");
    for (String key : acknowledged) {
      await(
          key + " is lost",
          () -> nodes.values().stream().allMatch(node -> node.apply("has " + key).equals("true")));
    }
    System.out.println(
        "catalog imported; all "
            + acknowledged.size()
            + " acknowledged keys are kept; "
            + failed
            + " failed; models "
            + answers);
  }

  @SuppressWarnings("unchecked") // The member's own class differs with each class loader.
  private void start(String name, ClassLoader version) throws ReflectiveOperationException {
    var node =
        (UnaryOperator<String>)
            version
                .loadClass("io.quorate.compatibility.CatalogMember")
                .getConstructors()[0]
                .newInstance(name, founders, directory.resolve(name));
    node.apply("open live");
    nodes.put(name, node);
  }

  private void restart(String name, ClassLoader version) throws ReflectiveOperationException {
    nodes.remove(name).apply("close");
    start(name, version);
    nodes.get(name).apply("ready");
    int goal = acknowledged.size() + WRITES;
    await("writes do not succeed", () -> acknowledged.size() >= goal);
  }

  private void release(String caller, String version) throws IOException {
    Files.writeString(directory.resolve(version), version);
    nodes.get(caller).apply("release " + version);
  }

  private void awaitServing(String version) {
    await(
        "a node does not serve the model " + version,
        () -> nodes.values().stream().allMatch(node -> node.apply("predict ada").equals(version)));
  }

  private void everywhere(String... commands) {
    for (String command : commands) {
      nodes.values().forEach(node -> node.apply(command));
    }
  }

  private void expect(String problem, String command, String... parts) {
    String outcome;
    try {
      outcome = nodes.get("a").apply(command);
    } catch (CompletionException e) {
      outcome = e.getMessage();
    }
    if (!List.of(parts).stream().allMatch(outcome::contains)) {
      throw new IllegalStateException(problem + ": " + outcome);
    }
  }

  private void put(String name, String key) {
    UnaryOperator<String> node = nodes.get(name);
    if (node != null) {
      node.apply("put " + key);
      acknowledged.add(key);
    }
  }

  private void write() {
    for (int number = 0; loading; number++) {
      try {
        put(NAMES.get(number % NAMES.size()), "live k" + number);
        String call = "predict user" + number;
        nodes.values().stream().map(node -> node.apply(call)).forEach(answers::add);
      } catch (RuntimeException unacknowledged) {
        failed.incrementAndGet();
      }
      LockSupport.parkNanos(10_000_000);
    }
  }

  private static void await(String problem, BooleanSupplier condition) {
    long endNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(3);
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - endNanos > 0) {
        throw new IllegalStateException(problem);
      }
      LockSupport.parkNanos(10_000_000);
    }
  }
}
