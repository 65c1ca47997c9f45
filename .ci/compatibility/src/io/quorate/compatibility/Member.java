package io.quorate.compatibility;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;

/** A {@link Node} process, controlled by {@link Upgrade}. */
final class Member {
  final String id;
  private final Path directory;
  private final BiConsumer<Member, String[]> events;
  private final AtomicLong requests = new AtomicLong();
  private final Map<String, CompletableFuture<String[]>> pending = new ConcurrentHashMap<>();
  private Process process;
  private Thread reader;
  private PrintStream in;
  private CompletableFuture<String> address;
  private CompletableFuture<Void> ready;
  private int users;
  private boolean open;

  Member(String id, Path directory, BiConsumer<Member, String[]> events) {
    this.id = id;
    this.directory = directory;
    this.events = events;
  }

  /** Starts the process with these classes; it waits for the addresses of its peers. */
  void start(String classPath) throws IOException {
    address = new CompletableFuture<>();
    ready = new CompletableFuture<>();
    File log = directory.resolve(id + ".log").toFile();
    process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx400m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-Dpatience=" + Services.PATIENCE.toSeconds(),
                "-cp",
                classPath,
                Node.class.getName(),
                id,
                directory.resolve(id).toString())
            .redirectError(ProcessBuilder.Redirect.appendTo(log))
            .start();
    in = new PrintStream(process.getOutputStream(), true);
    BufferedReader out = process.inputReader();
    reader = new Thread(() -> read(out), "out-" + id);
    reader.start();
  }

  String address() {
    return Services.await(address);
  }

  void tell(String line) {
    synchronized (this) {
      in.println(line);
    }
  }

  /** Allows requests from now on. */
  void open(long pace) {
    tell("pace " + pace);
    tell("open");
    Services.await(ready);
    synchronized (this) {
      open = true;
    }
  }

  /** Sends a request; the second word of the answer is the outcome, the third is the value. */
  String[] ask(String request) {
    String number = "" + requests.incrementAndGet();
    CompletableFuture<String[]> answer = new CompletableFuture<>();
    pending.put(number, answer);
    tell(number + " " + request);
    try {
      return answer.get(2 * Services.PATIENCE.toSeconds(), TimeUnit.SECONDS);
    } catch (InterruptedException | ExecutionException | TimeoutException e) {
      return new String[] {number, "maybe", "no answer: " + e};
    }
  }

  /**
   * Returns whether the caller may send a request now; if so, it must call {@link #leave}
   * afterwards.
   */
  synchronized boolean enter() {
    if (open) {
      users++;
    }
    return open;
  }

  synchronized void leave() {
    users--;
    notifyAll();
  }

  /** Shuts down in order, after the last request. */
  void stop() throws InterruptedException {
    synchronized (this) {
      open = false;
      while (users > 0) {
        wait();
      }
    }
    tell("stop");
    if (!process.waitFor(Services.PATIENCE.toSeconds(), TimeUnit.SECONDS)) {
      throw new IllegalStateException("member " + id + " does not stop");
    }
    // The reader fails the futures of this process, so it has to end before the next start.
    reader.join();
    if (process.exitValue() != 0) {
      throw new IllegalStateException("member " + id + " ended with " + process.exitValue());
    }
  }

  void kill() {
    if (process != null) {
      process.destroyForcibly().onExit().join();
    }
  }

  private void read(BufferedReader out) {
    try (out) {
      for (String line = out.readLine(); line != null; line = out.readLine()) {
        String[] words = line.split(" ", 3);
        switch (words[0] + words[1]) {
          case "!at" -> address.complete(words[2]);
          case "!ready" -> ready.complete(null);
          case "!failed" -> ready.completeExceptionally(new IllegalStateException(line));
          default -> {
            if (words[0].equals("!")) {
              events.accept(this, new String[] {words[1], words[2]});
            } else {
              pending.remove(words[0]).complete(words);
            }
          }
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      IllegalStateException gone = new IllegalStateException("member " + id + " has ended");
      address.completeExceptionally(gone);
      ready.completeExceptionally(gone);
      List.copyOf(pending.values()).forEach(answer -> answer.completeExceptionally(gone));
    }
  }
}
