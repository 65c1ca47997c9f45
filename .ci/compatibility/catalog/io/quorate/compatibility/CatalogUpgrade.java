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
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Upgrades four nodes while some stores are not open: {@code DIRECTORY OLD NEW HOW}, with the
 * versions as class paths. The exit code is 1 unless every acknowledged write is kept.
 *
 * <ul>
 *   <li>{@code stopped}: stops all nodes, starts them with the new version, and replaces each.
 *   <li>{@code damaged}: the same, but deletes the files of a closed store. This must fail.
 *   <li>{@code rolling}: upgrades one node at a time under load.
 *   <li>{@code renewing}: the same, and then replaces each node.
 *   <li>{@code refused}: upgrades all nodes but one, which must not become ready.
 * </ul>
 */
public final class CatalogUpgrade {
  private static final List<String> NAMES = List.of("a", "b", "c", "d");
  private static final List<String> SUCCESSORS = List.of("e", "f", "g", "h");
  private static final int WRITES = 30;
  private static final int READERS = 16;

  private final Path directory;
  private final String founders;

  /** The form {@code NAME=HOST:PORT} of each node. */
  private final Map<String, String> entries = new TreeMap<>();

  private final Map<String, UnaryOperator<String>> nodes = new ConcurrentHashMap<>();

  /** Each element has the form {@code STORES KEY}. */
  private final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();

  private final AtomicInteger failed = new AtomicInteger();
  private volatile boolean loading = true;

  private CatalogUpgrade(Path directory) throws IOException {
    this.directory = directory;
    List<String> all = Stream.concat(NAMES.stream(), SUCCESSORS.stream()).toList();
    int first = 27_100 + (int) (ProcessHandle.current().pid() % 200) * 10;
    for (int port = first; entries.size() < all.size(); port++) {
      try (ServerSocket free = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        String name = all.get(entries.size());
        entries.put(name, name + "=127.0.0.1:" + free.getLocalPort());
      } catch (BindException taken) {
        System.out.println("port " + port + " is taken");
      }
    }
    this.founders = String.join(",", NAMES.stream().map(entries::get).toList());
  }

  public static void main(String[] arguments) {
    try {
      CatalogUpgrade upgrade = new CatalogUpgrade(Path.of(arguments[0]));
      ClassLoader old = loader(arguments[1]);
      ClassLoader now = loader(arguments[2]);
      upgrade.fill(old);
      switch (arguments[3]) {
        case "stopped" -> upgrade.stopped(now, false);
        case "damaged" -> upgrade.stopped(now, true);
        case "rolling" -> upgrade.rolling(old, now, false);
        case "renewing" -> upgrade.rolling(old, now, true);
        case "refused" -> upgrade.refused(old, now);
        default -> throw new IllegalArgumentException("unknown way " + arguments[3]);
      }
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

  /** The stores "monthly" stay closed after the next start, until all nodes are replaced. */
  private void fill(ClassLoader old) throws Exception {
    startAll(NAMES, old);
    everywhere("open monthly", "open obsolete", "ready");
    for (int i = 0; i < WRITES; i++) {
      put("a", "monthly k" + i);
      put("b", "live before" + i);
    }
    release("a", "first");
    // The release has waited only for its caller. From here on, no node may lack the model.
    await(
        "a node does not load the first model",
        () -> nodes.values().stream().allMatch(node -> node.apply("serves ada").equals("true")));
    awaitServing("first");
  }

  private void stopped(ClassLoader now, boolean damaged) throws Exception {
    stopAll();
    if (damaged) {
      for (String name : NAMES) {
        delete(directory.resolve(name).resolve("monthly-e"));
      }
    }
    startAll(NAMES, now);
    everywhere("ready");
    awaitServing("first");
    awaitMaintenance();
    expect("the catalog is incomplete", "catalog", "eventual/monthly-e", "sharded/monthly-s");
    for (String entry : List.of("quorum/obsolete-q", "eventual/obsolete-e", "sharded/obsolete-s")) {
      expect("the drop has failed", "drop " + entry, "{}");
    }
    await(
        "dropped files remain",
        () ->
            Files.notExists(directory.resolve("b/obsolete-q/cells"))
                && Files.notExists(directory.resolve("b/obsolete-e")));
    Thread writer = new Thread(this::write);
    writer.start();
    if (damaged) {
      requireAllWrites(writer);
    } else {
      replaceAll(now, writer);
    }
  }

  private void rolling(ClassLoader old, ClassLoader now, boolean renews) throws Exception {
    Thread writer = new Thread(this::write);
    writer.start();
    for (String name : NAMES) {
      if (name.equals("d")) {
        // A node can go back to the previous release.
        restart("c", old);
        restart("c", now);
      }
      restart(name, now);
      awaitServing("first");
      // Nodes of both releases begin a release, and roll it back.
      String caller = name.equals("b") ? "a" : "d";
      release(caller, "after-" + name);
      awaitServing("after-" + name);
      nodes.get(caller).apply("rollback after-" + name);
      awaitServing("first");
    }
    awaitMaintenance();
    if (renews) {
      replaceAll(now, writer);
    } else {
      requireAllWrites(writer);
      System.out.println("all nodes upgraded; " + summary());
    }
  }

  private void refused(ClassLoader old, ClassLoader now) throws Exception {
    stopAll();
    startAll(NAMES.subList(0, 3), now);
    UnaryOperator<String> left = open("d", old);
    CompletableFuture<String> ready = CompletableFuture.supplyAsync(() -> left.apply("ready"));
    everywhere("ready");
    try {
      ready.get(10, TimeUnit.SECONDS);
    } catch (TimeoutException expected) {
      System.out.println("the old node stays outside");
      return;
    }
    throw new IllegalStateException("the old node has joined");
  }

  private void stopAll() {
    everywhere("close");
    nodes.clear();
  }

  private static void delete(Path tree) throws IOException {
    try (Stream<Path> files = Files.walk(tree)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }

  private void replaceAll(ClassLoader now, Thread writer) throws Exception {
    for (int i = 0; i < NAMES.size(); i++) {
      UnaryOperator<String> leaving = nodes.remove(NAMES.get(i));
      UnaryOperator<String> caller = nodes.values().iterator().next();
      // Every second node stops before it is replaced, once repair has spread its weak writes.
      if (i % 2 == 0) {
        await("can-stop does not agree", () -> leaving.apply("can-stop").equals("200"));
        leaving.apply("close");
      }
      UnaryOperator<String> successor = open(SUCCESSORS.get(i), now);
      caller.apply("replace " + NAMES.get(i) + " " + entries.get(SUCCESSORS.get(i)));
      successor.apply("ready");
      nodes.put(SUCCESSORS.get(i), successor);
      leaving.apply("close");
    }
    requireAllWrites(writer);
    awaitServing("first");
    System.out.println("all nodes replaced; " + summary());
  }

  private void awaitMaintenance() {
    Pattern maintained =
        Pattern.compile(
            "\"maintained\":\\[[^]]*eventual/monthly-e[^]]*quorum/monthly-q[^]]*sharded/monthly-s");
    if (!nodes.get("a").apply("report").contains("\"maintained\"")) {
      throw new IllegalStateException("closed stores are not maintained");
    }
    await(
        "closed stores are not maintained",
        () ->
            nodes.values().stream()
                .allMatch(node -> maintained.matcher(node.apply("report")).find()));
  }

  private void requireAllWrites(Thread writer) throws InterruptedException {
    loading = false;
    writer.join();
    everywhere("open monthly", "ready");
    ExecutorService readers = Executors.newFixedThreadPool(READERS);
    List<CompletableFuture<Void>> reads =
        acknowledged.stream()
            .map(key -> CompletableFuture.runAsync(() -> requireEverywhere(key), readers))
            .toList();
    reads.forEach(CompletableFuture::join);
    readers.shutdown();
  }

  private void requireEverywhere(String key) {
    await(
        key + " is lost",
        () -> nodes.values().stream().allMatch(node -> node.apply("has " + key).equals("true")));
  }

  private String summary() {
    return "all " + acknowledged.size() + " acknowledged keys are kept; " + failed + " failed";
  }

  private void startAll(List<String> names, ClassLoader version)
      throws ReflectiveOperationException {
    for (String name : names) {
      nodes.put(name, open(name, version));
    }
  }

  @SuppressWarnings("unchecked") // The member's own class differs with each class loader.
  private UnaryOperator<String> open(String name, ClassLoader version)
      throws ReflectiveOperationException {
    var node =
        (UnaryOperator<String>)
            version
                .loadClass("io.quorate.compatibility.CatalogMember")
                .getConstructors()[0]
                .newInstance(entries.get(name), founders, directory.resolve(name));
    node.apply("open live");
    return node;
  }

  private void restart(String name, ClassLoader version) throws ReflectiveOperationException {
    nodes.remove(name).apply("close");
    nodes.put(name, open(name, version));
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
        () ->
            nodes.values().stream()
                .allMatch(node ->
                    node.apply("serves ada").equals("true")
                        && node.apply("predict ada").equals(version)));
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
        List<String> names = List.copyOf(nodes.keySet());
        put(names.get(number % names.size()), "live k" + number);
      } catch (RuntimeException unacknowledged) {
        failed.incrementAndGet();
      }
      LockSupport.parkNanos(50_000_000);
    }
  }

  private static void await(String problem, BooleanSupplier condition) {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(Long.getLong("patience", 180));
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - endNanos > 0) {
        throw new IllegalStateException(problem);
      }
      LockSupport.parkNanos(10_000_000);
    }
  }
}
