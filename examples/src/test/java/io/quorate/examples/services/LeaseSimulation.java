package io.quorate.examples.services;

import io.quorate.core.*;
import io.quorate.core.sim.*;
import io.quorate.core.transport.*;
import java.time.Duration;
import java.util.*;

/** Tests a small protocol, a server that lends one permit for 10 s at a time, while nodes fail. */
final class LeaseSimulation {
  private static final NodeId SERVER = NodeId.of("server");
  private static final long LEASE_NANOS = Duration.ofSeconds(10).toNanos();
  private static final long USE_NANOS = LEASE_NANOS * 9 / 10; // clocks differ in speed

  /** Lends the permit. It does not know whether it lent it before a crash, so it waits first. */
  static final class Lender implements Handler {
    private final Clock clock;
    private long lentUntil;
    private NodeId holder = SERVER;

    Lender(Environment node) {
      clock = node.clock();
      lentUntil = clock.monotonicNanos() + LEASE_NANOS;
      node.transport().open("permit", node.eventLoop("permit"), this);
    }

    @Override
    public void onRequest(Request request) {
      long now = clock.monotonicNanos();
      boolean isLent = request.from().equals(holder) || now - lentUntil > 0;
      if (isLent) {
        holder = request.from();
        lentUntil = now + LEASE_NANOS;
      }
      request.respond(new byte[] {(byte) (isLent ? 1 : 0)});
    }
  }

  /** Asks for the permit every second. */
  static final class Borrower {
    private final Clock clock;
    private final EventLoop loop;
    private final Endpoint endpoint;
    private long heldUntil;

    Borrower(Environment node) {
      clock = node.clock();
      loop = node.eventLoop("permit");
      endpoint = node.transport().open("permit", loop, new Handler() {});
      heldUntil = clock.monotonicNanos();
      loop.execute(this::ask);
    }

    private void ask() {
      long asked = clock.monotonicNanos(); // the lease begins before the server can have lent it
      endpoint
          .request(SERVER, new byte[0], Duration.ofSeconds(1))
          .thenAccept(answer -> heldUntil = answer[0] == 1 ? asked + USE_NANOS : heldUntil);
      loop.schedule(Duration.ofSeconds(1).toNanos(), this::ask);
    }

    boolean holds() {
      return heldUntil - clock.monotonicNanos() > 0;
    }
  }

  public static void main(String... args) {
    int handovers = 0;
    for (int seed = 0; seed < 20; seed++) {
      try (Simulation sim = Simulation.seeded(seed)) {
        var server = sim.node(SERVER, Lender::new);
        var a = sim.node(NodeId.of("a"), Borrower::new);
        var b = sim.node(NodeId.of("b"), Borrower::new);
        sim.check(() -> {
          if (a.service().holds() && b.service().holds()) {
            throw new AssertionError("a and b hold the permit");
          }
        });
        for (int fault = 0; fault < 20; fault++) {
          sim.runUntil(() -> a.service().holds() || b.service().holds(), Duration.ofMinutes(1));
          var holder = a.service().holds() ? a : b;
          sim.network().isolate(holder.id());
          server.crash();
          server.restart();
          sim.runUntil(() -> (holder == a ? b : a).service().holds(), Duration.ofMinutes(1));
          sim.network().heal();
          handovers++;
        }
      }
    }
    System.out.println(handovers + " handovers, never two holders");
  }
}
