package io.quorate.consensus.store.access;

import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.rights.RequiredRight;
import io.quorate.core.transport.Request;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * A request that waits for its answer, and is refused when its sender loses the right for it. The
 * right is checked every second, and again with the answer. Thread-safe.
 */
final class GrantedRequest implements Request {
  private static final long CHECK_NANOS = 1_000_000_000L;

  private final Request request;
  private final PeerAuthorizer rights;
  private final Supplier<List<RequiredRight>> needs;
  private volatile boolean answered;
  private volatile boolean revoked;

  private GrantedRequest(
      Request request, PeerAuthorizer rights, Supplier<List<RequiredRight>> needs) {
    this.request = request;
    this.rights = rights;
    this.needs = needs;
  }

  /** Refuses {@code request} and returns nothing if its sender lacks a right. Call on the scope. */
  static Optional<Request> admit(
      Request request, PeerAuthorizer rights, Scope scope, Supplier<List<RequiredRight>> needs) {
    GrantedRequest granted = new GrantedRequest(request, rights, needs);
    granted.checkUntilAnswered(scope);
    return granted.revoked ? Optional.empty() : Optional.of(granted);
  }

  private void checkUntilAnswered(Scope scope) {
    if (!answered && rights.needsGrants(from()) && check() && !isCancelled()) {
      scope.later(CHECK_NANOS, () -> checkUntilAnswered(scope));
    }
  }

  private boolean check() {
    Optional<String> refusal =
        rights.needsGrants(from()) ? rights.refusal(from(), needs.get()) : Optional.empty();
    if (refusal.isPresent()) {
      revoked = true;
      refuse(refusal.get());
    }
    return refusal.isEmpty();
  }

  @Override
  public NodeId from() {
    return request.from();
  }

  @Override
  public byte[] payload() {
    return request.payload();
  }

  @Override
  public long remainingNanos() {
    return request.remainingNanos();
  }

  @Override
  public boolean isCancelled() {
    return revoked || request.isCancelled();
  }

  @Override
  public void respond(byte[] payload) {
    if (check()) {
      answered = true;
      request.respond(payload);
    }
  }

  @Override
  public void refuse(String reason) {
    answered = true;
    request.refuse(reason);
  }

  @Override
  public void fail(String reason) {
    answered = true;
    request.fail(reason);
  }
}
