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
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Upgrades three nodes under load, one after the other: {@code DIRECTORY cluster|separate OLD NEW},
 * the last two as class paths. The nodes must end with one id, and with every acknowledged write.
 * The exit code is 1 otherwise.
 */
public final class ClusterUpgrade {
  private static final List<String> NAMES = List.of("a", "b", "c");
  private static final int WRITES = 60;
  private static final long PATIENCE_SECONDS = Long.getLong("patience", 90);

  private final Path directory;
  private final boolean separate;
  private final String founders;
  private final Map<String, Object> nodes = new ConcurrentHashMap<>();
  private final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
  private final AtomicInteger failed = new AtomicInteger();
  private volatile boolean loading = true;

  private ClusterUpgrade(Path directory, boolean separate) throws IOException {
    this.directory = directory;
    this.separate = separate;
    List<String> all = new ArrayList<>();
    int port = 23_000 + (int) (ProcessHandle.current().pid() % 400) * 10;
    while (all.size() < NAMES.size()) {
      try (ServerSocket free = new ServerSocket(port++, 1, InetAddress.getLoopbackAddress())) {
        all.add(NAMES.get(all.size()) + "=127.0.0.1:" + free.getLocalPort());
      } catch (BindException taken) {
        System.out.println("port " + (port - 1) + " is taken");
      }
    }
    this.founders = String.join(",", all);
  }

  public static void main(String[] arguments) {
    try {
      new ClusterUpgrade(Path.of(arguments[0]), arguments[1].equals("separate"))
          .run(loader(arguments[2]), loader(arguments[3]));
    } catch (Exception e) {
      System.out.println("BROKEN " + e);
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
    for (CompletableFuture<?> started : NAMES.stream().map(name -> start(name, old)).toList()) {
      started.get(2 * PATIENCE_SECONDS, TimeUnit.SECONDS);
    }
    List<Thread> writers = NAMES.stream().map(name -> new Thread(() -> write(name))).toList();
    writers.forEach(Thread::start);
    for (String name : NAMES) {
      awaitMoreWrites();
      ((AutoCloseable) nodes.remove(name)).close();
      awaitMoreWrites();
      start(name, now).get(2 * PATIENCE_SECONDS, TimeUnit.SECONDS);
    }
    awaitMoreWrites();
    loading = false;
    for (Thread writer : writers) {
      writer.join();
    }
    await("the nodes do not have one id", this::haveOneId);
    for (String name : NAMES) {
      for (String key : acknowledged) {
        await("key " + key + " is not on " + name, () -> has(name, key));
      }
    }
    System.out.println(
        "one id; all "
            + acknowledged.size()
            + " acknowledged keys are kept; "
            + failed
            + " failed");
  }

  private CompletableFuture<?> start(String name, ClassLoader version) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            nodes.put(
                name,
                version
                    .loadClass("io.quorate.compatibility.ClusterMember")
                    .getConstructors()[0]
                    .newInstance(name, founders, directory.resolve(name), separate));
          } catch (ReflectiveOperationException e) {
            throw new CompletionException(e.getCause() == null ? e : e.getCause());
          }
        },
        task -> new Thread(task).start());
  }

  @SuppressWarnings("unchecked") // The member's own class differs with each class loader.
  private void write(String name) {
    for (int number = 0; loading; number++) {
      try {
        if (nodes.get(name) instanceof Consumer<?> node) {
          ((Consumer<String>) node).accept(name + number);
          acknowledged.add(name + number);
        }
      } catch (RuntimeException unacknowledged) {
        failed.incrementAndGet();
      }
      pause();
    }
  }

  @SuppressWarnings("unchecked") // As above.
  private boolean has(String name, String key) {
    return ((Predicate<String>) nodes.get(name)).test(key);
  }

  private boolean haveOneId() throws IOException {
    Set<String> ids = new HashSet<>();
    for (String name : NAMES) {
      Path file = directory.resolve(name).resolve("cluster-id");
      ids.add(Files.exists(file) ? HexFormat.of().formatHex(Files.readAllBytes(file)) : name);
    }
    return ids.size() == 1;
  }

  private void awaitMoreWrites() throws Exception {
    int goal = acknowledged.size() + WRITES;
    await("writes do not succeed", () -> acknowledged.size() >= goal);
  }

  private static void await(String problem, Callable<Boolean> condition) throws Exception {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
    while (!condition.call()) {
      if (System.nanoTime() - endNanos > 0) {
        throw new IllegalStateException(problem);
      }
      pause();
    }
  }

  private static void pause() {
    LockSupport.parkNanos(10_000_000);
  }
}
