package io.quorate.core.pubsub;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.host.BrokerService;
import java.util.concurrent.CompletableFuture;

/**
 * Lets other nodes use the broker of this one; they get it by {@link Broker#remote}.
 *
 * <p>Commands of one client are carried out once and in order, however often they are sent, as long
 * as this host lives: it keeps the answers until the client has confirmed them. Effects are
 * numbered for each session and kept until they are confirmed, so that none is lost or doubled on
 * the way; there are no more of them than the credits of the session's subscriptions, and what they
 * are told beside.
 *
 * <p>Clients that it remembers: 10,000; beyond it the one that was silent for longest is forgotten.
 */
public final class BrokerHost implements Lifecycle {
  private final Environment environment;
  private final BrokerService service;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  private BrokerHost(Environment environment, BrokerService service) {
    this.environment = environment;
    this.service = service;
    Registration ending = ClosingStage.COMPONENTS.add(environment, this::end);
    ended.whenComplete((done, never) -> ending.close());
  }

  /**
   * Offers {@code broker} under {@code name}, which is not closed with the host.
   *
   * @param name a {@linkplain io.quorate.core.NodeId name} of at most 48 characters
   * @throws IllegalStateException if the name is in use on this node
   */
  public static BrokerHost open(Environment environment, Broker broker, String name) {
    return new BrokerHost(
        environment, new BrokerService(environment, BrokerConnection.to(broker), name));
  }

  /** Completes once this host accepts requests, and fails if it is closed. */
  @Override
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(environment, service.ready());
  }

  /** Completes once this host or its environment is closed, and the name is free again. */
  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment, ended);
  }

  /** Stops answering; the sessions of others end when their leases do. May be called twice. */
  @Override
  public void close() {
    end();
  }

  private CompletableFuture<Void> end() {
    return service.close().thenAccept(ended::complete);
  }
}
