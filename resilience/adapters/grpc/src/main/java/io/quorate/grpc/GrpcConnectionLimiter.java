package io.quorate.grpc;

import io.grpc.Attributes;
import io.grpc.ServerTransportFilter;
import io.grpc.Status;
import java.util.concurrent.Semaphore;

/** Closes connections beyond a limit, once their handshake has ended. Thread-safe. */
final class GrpcConnectionLimiter extends ServerTransportFilter {
  private static final Attributes.Key<Boolean> ADMITTED = Attributes.Key.create("admitted");

  private final int limit;
  private final Semaphore places;

  GrpcConnectionLimiter(int limit) {
    this.limit = limit;
    this.places = new Semaphore(limit);
  }

  @Override
  public Attributes transportReady(Attributes connection) {
    if (!places.tryAcquire()) {
      throw Status.UNAVAILABLE
          .withDescription("the server has its limit of " + limit + " connections")
          .asRuntimeException();
    }
    return connection.toBuilder().set(ADMITTED, true).build();
  }

  /** The attributes are null for a connection that was refused or never became ready. */
  @Override
  public void transportTerminated(Attributes connection) {
    if (connection != null && connection.get(ADMITTED) != null) {
      places.release();
    }
  }
}
