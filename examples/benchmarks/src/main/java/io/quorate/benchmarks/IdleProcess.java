package io.quorate.benchmarks;

import io.quorate.consensus.bench.IdleMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The process of an {@link IdleMember}, observed from outside through Linux's {@code /proc}. */
final class IdleProcess implements AutoCloseable {
  private final Process process;
  private final Path log;

  IdleProcess(List<String> command, Path log) throws IOException {
    this.log = log;
    process = new ProcessBuilder(command).redirectError(log.toFile()).start();
  }

  void ask(String request) throws IOException {
    process.outputWriter().append(request).append('\n').flush();
  }

  /** Skips the other output of the process, and returns its next answer. */
  long answer() throws IOException {
    return process
        .inputReader()
        .lines()
        .filter(line -> line.startsWith(IdleMember.ANSWER))
        .findFirst()
        .map(line -> Long.valueOf(line.substring(IdleMember.ANSWER.length())))
        .orElseThrow(() -> new IOException("a member has ended, see " + log));
  }

  double cpuSeconds() throws IOException {
    return process
        .info()
        .totalCpuDuration()
        .map(time -> time.toNanos() / 1e9)
        .orElseThrow(() -> new IOException("a member has ended, see " + log));
  }

  /** All threads, those of the collector and the compiler included. */
  long threads() throws IOException {
    return field("status", "Threads:");
  }

  long residentBytes() throws IOException {
    return 1024 * field("status", "VmRSS:");
  }

  /** The bytes of the pages of files that the process has changed so far. */
  long writtenBytes() throws IOException {
    return field("io", "write_bytes:");
  }

  private long field(String file, String name) throws IOException {
    Path path = Path.of("/proc", Long.toString(process.pid()), file);
    return Files.readAllLines(path).stream()
        .filter(line -> line.startsWith(name))
        .findFirst()
        .map(line -> Long.valueOf(line.split("\\s+")[1]))
        .orElseThrow(() -> new IOException(path + " has no " + name));
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
