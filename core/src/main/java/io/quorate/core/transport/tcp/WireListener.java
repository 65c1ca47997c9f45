package io.quorate.core.transport.tcp;

import io.quorate.core.Clock;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Wire;
import java.io.IOException;
import java.nio.channels.ByteChannel;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** Keeps a server of a user's {@link Wire} open, and replaces it if it fails. Thread-safe. */
final class WireListener {
  private static final long RETRY_NANOS = 1_000_000_000;

  /** The time without a server after which the node is no longer live. */
  private static final long OUTAGE_NANOS = 10_000_000_000L;

  private static final int FIRST_FREE_PORT = 49_152;
  private static final int PORT_ATTEMPTS = 16;

  /** The first failure since a server last worked. */
  private record Outage(long sinceNanos, Throwable cause) {}

  private final Wire wire;
  private final Clock clock;
  private final Address address;

  /** Null between a failure and the next server, and if this node only dials. */
  private volatile Wire.Server server;

  /** The time at which {@link #server} was opened again. Owned by the thread that accepts. */
  private long openedNanos;

  private volatile Outage outage;
  private volatile boolean stopped;

  /** Listens at {@code wanted}; port 0 stands for any free port. */
  WireListener(Wire wire, Address wanted, Clock clock, RandomGenerator random) {
    this.wire = wire;
    this.clock = clock;
    try {
      this.server = wanted.port() == 0 ? listenAnywhere(wanted, random) : listen(wanted);
    } catch (IOException e) {
      if (wanted.port() != 0) {
        throw new IllegalStateException("cannot listen at " + wanted + ": " + e.getMessage(), e);
      }
      NettyLoops.log.info("wire cannot listen, so this node only dials reason={}", e.toString());
    }
    this.address = server == null ? wanted : addressOf(server);
  }

  private Wire.Server listen(Address at) throws IOException {
    return Objects.requireNonNull(wire.listen(at), "the wire's server");
  }

  private static Address addressOf(Wire.Server server) {
    return Objects.requireNonNull(server.address(), "the address of the wire's server");
  }

  /** Lets the wire choose a port. A wire that takes 0 literally gets a random one. */
  private Wire.Server listenAnywhere(Address wanted, RandomGenerator random) throws IOException {
    Address at = wanted;
    for (int attempt = 0; ; attempt++) {
      try {
        Wire.Server opened = listen(at);
        if (attempt > 0 || !addressOf(opened).equals(wanted)) {
          return opened;
        }
        WireChannel.release(opened);
      } catch (IOException e) {
        if (attempt == PORT_ATTEMPTS) {
          throw e;
        }
      }
      at = new Address(wanted.host(), random.nextInt(FIRST_FREE_PORT, 1 << Short.SIZE));
    }
  }

  Address address() {
    return address;
  }

  /** Passes each connection to {@code accepted}. Blocks until {@link #stop}. */
  void run(Consumer<ByteChannel> accepted) {
    if (server == null) {
      return;
    }
    while (!stopped) {
      try {
        if (server == null) {
          reopen();
        }
        accepted.accept(server.accept());
        outage = null;
      } catch (IOException | RuntimeException | Error e) {
        failed(e);
      }
    }
  }

  private void reopen() throws IOException {
    server = listen(address);
    openedNanos = clock.monotonicNanos();
    if (stopped) {
      WireChannel.release(server);
    }
  }

  private void failed(Throwable cause) {
    if (stopped) {
      return;
    }
    long nowNanos = clock.monotonicNanos();
    // A server that has waited for connections for a while has ended the earlier outage.
    if (outage == null || (server != null && nowNanos - openedNanos > RETRY_NANOS)) {
      outage = new Outage(nowNanos, cause);
      NettyLoops.log.warn("wire's server failed, will listen again at={}", address, cause);
    }
    Wire.Server broken = server;
    server = null;
    if (broken != null) {
      WireChannel.release(broken);
    }
    LockSupport.parkNanos(RETRY_NANOS);
  }

  /** The reason why this node has had no working server for a while; empty if it has one. */
  Optional<String> whyNotListening() {
    return Optional.ofNullable(outage)
        .filter(its -> server == null && clock.monotonicNanos() - its.sinceNanos() > OUTAGE_NANOS)
        .map(its -> "the wire cannot listen at " + address + ": " + its.cause());
  }

  void stop() {
    stopped = true;
    Wire.Server open = server;
    if (open != null) {
      WireChannel.release(open);
    }
  }
}
