package io.quorate.core.transport.tcp;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Security;
import java.util.function.Consumer;

/** A connection that only asks for the identity of the node at an address, then closes. */
final class VisitingConnection extends Connection {
  private final Address address;
  private final Consumer<NodeId> outcome;
  private final long nonce;
  private boolean told;

  /**
   * Passes the node at {@code address}, or null, to {@code outcome}; once, on the channel's loop.
   */
  VisitingConnection(TcpContext shared, Address address, Consumer<NodeId> outcome) {
    super(shared);
    this.address = address;
    this.outcome = outcome;
    this.nonce = shared.random().nextLong();
  }

  @Override
  void begin() {
    writer().magic();
    writer()
        .control(Frame.HELLO, HelloFrame.CODEC.encode(shared.hello(nonce, 0, HelloFrame.VISIT)));
  }

  @Override
  void handshakeFrame(int kind, byte[] payload) {
    if (kind == Frame.REFUSED) {
      close(
          CloseReason.REFUSED_BY_PEER, HelloFrame.withUpgradeStep(DialedConnection.text(payload)));
    } else if (kind == Frame.HELLO) {
      HelloFrame hello = HelloFrame.parse(payload);
      String problem = hello.problemAsAnswer(shared, nonce);
      problem = problem.isEmpty() ? identityProblem(hello) : problem;
      if (problem.isEmpty()) {
        shared.failedVisits().found(address);
        tell(hello.node());
        close(CloseReason.CLOSED_HERE, "it is known who is there");
      } else {
        close(CloseReason.HANDSHAKE_REFUSED, problem);
      }
    } else {
      throw new FrameException(
          CloseReason.UNEXPECTED_FRAME, "frame of kind " + kind + " during a visit");
    }
  }

  /** Reports that no node was found, unless one has answered already. */
  void failed(String reason) {
    if (!told) {
      shared.failedVisits().failed(address, reason);
      tell(null);
    }
  }

  private void tell(NodeId node) {
    if (!told) {
      told = true;
      outcome.accept(node);
    }
  }

  @Override
  void frame(FrameDecoder frame) {
    throw new AssertionError("a visit ends before it is established");
  }

  @Override
  void written(long cost) {
    throw new AssertionError("a visit writes nothing with a cost");
  }

  @Override
  void period() {}

  @Override
  void ended(CloseReason reason, String detail) {
    shared.metrics().closed(reason).increment();
    shared.warnings().connectionEnded(reason, address.toString(), detail);
    boolean plain = !(shared.options().security() instanceof Security.Tls);
    // A port with TLS answers plain text with an alert, or closes the connection.
    boolean closed = reason == CloseReason.CLOSED_BY_PEER || reason == CloseReason.BAD_MAGIC;
    String hint =
        !closed
            ? detail
            : plain ? "it may expect TLS, or have reached maxConnections" : "it may not use TLS";
    failed(hint.isEmpty() ? reason.label() : reason.label() + ": " + hint);
  }
}
