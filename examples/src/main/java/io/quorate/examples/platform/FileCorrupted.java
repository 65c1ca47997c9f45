package io.quorate.examples.platform;

import io.quorate.core.storage.CorruptionException;
import io.quorate.examples.cli.TemporaryDirectory;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A byte of a store node's data file changes while the node is down. The node refuses to start and
 * says where the damage is; with an empty disk it starts, and the fault is overcome when it has got
 * everything back from its peers.
 */
final class FileCorrupted implements Fault {
  private static final String LOGS = "features/cells";

  private final PlatformNode node;
  private final Platform platform;
  private final Random random;

  FileCorrupted(PlatformNode node, Platform platform, Random random) {
    this.node = node;
    this.platform = platform;
    this.random = random;
  }

  @Override
  public String name() {
    return "data file corrupted";
  }

  @Override
  public Duration limit() {
    return Duration.ofSeconds(10);
  }

  @Override
  public String strike() throws Exception {
    node.stop();
    // A crash leaves no new index: without one the log is read, and the damage found at once.
    Files.deleteIfExists(node.directory().resolve(LOGS).resolve("index"));
    Path file = largest(node.directory().resolve(LOGS));
    flip(file, random);
    node.start();
    Throwable refusal = node.application().features.ready().handle((ready, why) -> why).get();
    while (refusal != null && !(refusal instanceof CorruptionException)) {
      refusal = refusal.getCause();
    }
    if (refusal == null) {
      throw new IllegalStateException(node.id() + " has not noticed the damage of " + file);
    }
    node.stop();
    TemporaryDirectory.delete(node.directory());
    node.start();
    return "store node " + node.id() + " refuses to start: " + refusal.getMessage()
        + "; restarting it with an empty disk";
  }

  /** A file among the node's logs. */
  private static Path largest(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      return files
          .filter(Files::isRegularFile)
          .max(Comparator.comparingLong(file -> file.toFile().length()))
          .orElseThrow();
    }
  }

  /** Changes one bit of what was acknowledged long ago: in the second quarter of the log. */
  private static void flip(Path file, Random random) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    int written = bytes.length;
    while (written > 0 && bytes[written - 1] == 0) {
      written--;
    }
    int at = written / 4 + random.nextInt(Math.max(1, written / 4));
    while (at < written && bytes[at] == 0) {
      at++;
    }
    try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
      open.seek(at);
      open.write(bytes[at] ^ 0x10);
    }
  }

  @Override
  public boolean isOvercome() throws Exception {
    return node.application().features.status().get(10, TimeUnit.SECONDS).caughtUp();
  }

  @Override
  public String mend() throws Exception {
    platform.revive(node);
    return node.id() + " has restored all its data from its peers";
  }
}
