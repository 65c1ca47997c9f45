package io.quorate.benchmarks;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TransportOptions;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.io.IOException;
import java.io.OutputStream;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * One node of {@code examples/benchmarks/lossy/run}: {@code NUMBER DIRECTORY}. The first node also
 * gets the prefix of the namespaces and the relay's process id; it starts the others and measures.
 */
public final class LossyLinks {
  private static final List<NodeId> NODES = List.of(NodeId.of("1"), NodeId.of("2"), NodeId.of("3"));
  private static final int PORT = 7400;
  private static final int PLAIN_PORT = 7401;
  private static final int VALUES = 5_000;
  private static final int VALUE_BYTES = 10_000;
  private static final long SECOND = 1_000_000_000;

  private final String directory;
  private final QuorumStore<String, byte[]> store;

  private LossyLinks(NodeId self, String directory) {
    this.directory = directory;
    Environment environment =
        Environment.real(
            EnvironmentOptions.of(self, "lossy")
                .withDataDirectory(Path.of(directory, self.value()))
                .withTransport(TransportOptions.defaults().withListen(addressOf(self)).insecure()));
    NODES.stream()
        .filter(peer -> !peer.equals(self))
        .forEach(peer -> environment.transport().setPeer(peer, addressOf(peer)));
    Placement all = Placement.everywhere(1, NODES);
    this.store =
        QuorumStore.open(environment, all, Codec.STRING, Codec.BYTES, QuorumOptions.in("store"))
            .join();
  }

  public static void main(String[] arguments) throws IOException, InterruptedException {
    System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "error");
    LossyLinks node = new LossyLinks(NodeId.of(arguments[0]), arguments[1]);
    if (arguments.length > 2) {
      node.measure(arguments[2], arguments[3]);
    } else {
      node.serve();
    }
    System.exit(0);
  }

  private static Address addressOf(NodeId node) {
    return new Address("192.0.2." + node, PORT);
  }

  /** Reports when the store is open, and when it has the keys; then receives over plain TCP. */
  private void serve() throws IOException, InterruptedException {
    try (ServerSocket server = new ServerSocket(PLAIN_PORT)) {
      System.out.println("open");
      while (store.status().join().keys() < VALUES) {
        Thread.sleep(50);
      }
      System.out.println("caught-up");
      while (true) {
        try (Socket plain = server.accept()) {
          plain.getInputStream().transferTo(OutputStream.nullOutputStream());
        }
      }
    }
  }

  private void measure(String spaces, String relay) throws IOException, InterruptedException {
    start(spaces, 2);
    Process third = start(spaces, 3);
    store.ready().join();
    Thread.sleep(3_000);
    third.destroy();
    third.waitFor();
    catchUp(spaces);
    plainTcp();
    write("writes of 100 B without pause", 100, 0, 20);
    for (int rate : new int[] {110, 200}) {
      Thread.sleep(5_000);
      new ProcessBuilder("sh", "-c", "sleep 10; kill -STOP $0; sleep 1; kill -CONT $0", relay)
          .start();
      write(rate + " writes of 20 kB a second, stall from 10 to 11 s", 20_000, SECOND / rate, 30);
    }
  }

  private Process start(String spaces, int node) throws IOException {
    ProcessBuilder builder = new ProcessBuilder("ip", "netns", "exec", spaces + node, "java");
    builder.command().addAll(List.of("-cp", System.getProperty("java.class.path")));
    builder.command().addAll(List.of(LossyLinks.class.getName(), "" + node, directory));
    return builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  private void catchUp(String spaces) throws IOException, InterruptedException {
    Map<String, byte[]> values = new TreeMap<>();
    IntStream.range(0, VALUES).forEach(i -> values.put("bulk-" + i, new byte[VALUE_BYTES]));
    long beganNanos = System.nanoTime();
    store.putAll(values).join();
    printTime("putAll of 50 MB with one node down", beganNanos);
    Thread.sleep(5_000);
    Scanner reports = new Scanner(start(spaces, 3).inputReader());
    reports.next("open");
    beganNanos = System.nanoTime();
    reports.next("caught-up");
    printTime("that node catches up", beganNanos);
    while (store.status().join().hints() > 0) {
      Thread.sleep(50);
    }
  }

  private static void plainTcp() throws IOException {
    long beganNanos = System.nanoTime();
    try (Socket plain = new Socket(addressOf(NODES.get(2)).host(), PLAIN_PORT)) {
      plain.getOutputStream().write(new byte[VALUES * VALUE_BYTES]);
      plain.shutdownOutput();
      plain.getInputStream().readAllBytes();
    }
    printTime("50 MB over plain TCP", beganNanos);
  }

  /** Writes from one thread. If the store slows the thread down, it makes up for that later. */
  private void write(String title, int bytes, long intervalNanos, int seconds)
      throws InterruptedException {
    AtomicIntegerArray failed = new AtomicIntegerArray(seconds);
    Semaphore ended = new Semaphore(0);
    long beganNanos = System.nanoTime();
    int calls = 0;
    for (long nanos = 0; nanos < seconds * SECOND; nanos = System.nanoTime() - beganNanos) {
      LockSupport.parkNanos(calls * intervalNanos - nanos);
      int second = (int) (nanos / SECOND);
      store
          .put(bytes + "-" + calls++, new byte[bytes])
          .whenComplete(
              (tag, failure) -> {
                failed.addAndGet(second, failure == null ? 0 : 1);
                ended.release();
              });
    }
    ended.acquire(calls);
    int failures = IntStream.range(0, seconds).map(failed::get).sum();
    long rate = (calls - failures) * SECOND / (System.nanoTime() - beganNanos);
    System.out.printf("%s: %d succeed a second, %d fail %s%n", title, rate, failures, failed);
  }

  private static void printTime(String title, long beganNanos) {
    System.out.printf("%s: %.1f s%n", title, (double) (System.nanoTime() - beganNanos) / SECOND);
  }
}
