package io.quorate.core.process;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/**
 * Ports for processes that start later, or restart on the same port. They lie below the ephemeral
 * range, so no other socket gets one while its process is down. Each JVM reserves a block of ports
 * by listening on the first of them.
 *
 * @since 0.2.0
 */
public final class StablePorts {
  private static final int LOWEST = 12_000;
  private static final int COUNT = 2_000;
  private static final int RANGES = 10;
  private static final int ATTEMPTS = 1_000;
  private static final ServerSocket OWN = claim();

  /** Ports are handed out in turn, since the owner of an earlier one may not listen yet. */
  private static final AtomicInteger NEXT =
      new AtomicInteger(ThreadLocalRandom.current().nextInt(COUNT));

  private StablePorts() {}

  /** Returns {@code count} unused ports of the loopback address. */
  public static int[] free(int count) {
    return IntStream.generate(() -> OWN.getLocalPort() + 1 + NEXT.getAndIncrement() % (COUNT - 1))
        .limit(ATTEMPTS)
        .filter(StablePorts::isFree)
        .limit(count)
        .toArray();
  }

  private static ServerSocket claim() {
    return IntStream.range(0, RANGES)
        .mapToObj(range -> listen(LOWEST + range * COUNT))
        .flatMap(Optional::stream)
        .findFirst()
        .orElseThrow(() -> new IllegalStateException(RANGES + " JVMs run such tests already"));
  }

  private static boolean isFree(int port) {
    Optional<ServerSocket> socket = listen(port);
    socket.ifPresent(StablePorts::close);
    return socket.isPresent();
  }

  private static Optional<ServerSocket> listen(int port) {
    try {
      return Optional.of(new ServerSocket(port, 1, InetAddress.getLoopbackAddress()));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static void close(ServerSocket socket) {
    try {
      socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
