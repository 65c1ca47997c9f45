package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.RequestKind;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Carries the {@link RegistryMessage}s of one node, including those to itself. Callers have a
 * service of their own, so that they can be granted the list of replicas without the files of
 * models. Thread-safe.
 */
final class RegistryMessenger {
  /** Answers requests, on the registry's event loop. */
  interface Receiver {
    CompletableFuture<? extends RegistryMessage> answer(NodeId from, RegistryMessage request);

    default void onDisconnected(NodeId peer) {}
  }

  private static final Receiver CLOSED =
      (from, request) -> {
        throw new RefusedException("the node has no open model registry");
      };

  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(1);
  private static final RequestKind CONTROL =
      new RequestKind("control", io.quorate.core.remote.Traffic.CONTROL, MIN_TIMEOUT);
  private static final RequestKind READ =
      new RequestKind("read", io.quorate.core.remote.Traffic.FOREGROUND, MIN_TIMEOUT);
  private static final RequestKind OUTCOMES =
      new RequestKind("outcomes", io.quorate.core.remote.Traffic.FOREGROUND, MIN_TIMEOUT)
          .withLevel(5);
  private static final Protocol<RegistryMessage, RegistryMessage> PROTOCOL =
      new Protocol<>(
          WireFormat.of(RegistryMessageCodec.INSTANCE),
          WireFormat.of(RegistryMessageCodec.INSTANCE),
          request ->
              switch (request) {
                case RegistryMessage.ReadCatalog _, RegistryMessage.ReadManifest _ -> READ;
                case RegistryMessage.Outcomes _, RegistryMessage.FindOutcomes _ -> OUTCOMES;
                default -> CONTROL;
              });

  private final NodeId self;
  private final PeerService<RegistryMessage, RegistryMessage> replicas;
  private final PeerService<RegistryMessage, RegistryMessage> callers;
  private volatile Receiver receiver = CLOSED;

  private RegistryMessenger(Environment environment) {
    EventLoop loop = environment.eventLoop(ModelRegistry.KIND);
    this.self = environment.self();
    this.replicas =
        PeerService.open(environment, "quorate.models", loop, PROTOCOL, new Service(false));
    this.callers =
        PeerService.open(environment, "quorate.replicas", loop, PROTOCOL, new Service(true));
  }

  /** The wire that the registry and the directories of a node share. It closes with the node. */
  static RegistryMessenger of(Environment environment) {
    return environment.shared(RegistryMessenger.class, () -> new RegistryMessenger(environment));
  }

  synchronized Registration receiveBy(Receiver next) {
    if (receiver != CLOSED) {
      throw new IllegalStateException("node " + self + " has an open model registry already");
    }
    receiver = next;
    return () -> receiver = CLOSED;
  }

  /** Sends a request. The result completes on the registry's event loop. */
  CompletableFuture<RegistryMessage> ask(NodeId node, RegistryMessage request, Duration timeout) {
    PeerService<RegistryMessage, RegistryMessage> service =
        request instanceof RegistryMessage.Resolve ? callers : replicas;
    // A download counts its chunks against the node's budget itself.
    return (request instanceof RegistryMessage.ReadChunk
            ? service.askAdmitted(node, request, timeout)
            : service.ask(node, request, timeout))
        .thenApply(Result::orThrow);
  }

  private final class Service implements Responder<RegistryMessage, RegistryMessage> {
    private final boolean isForCallers;

    Service(boolean isForCallers) {
      this.isForCallers = isForCallers;
    }

    @Override
    public CompletableFuture<RegistryMessage> answer(NodeId from, RegistryMessage request) {
      if (isForCallers && !(request instanceof RegistryMessage.Resolve)) {
        throw new RefusedException("this service only lists replicas");
      }
      return Responder.refusingOnFailure(
          () -> receiver.answer(from, request).thenApply(RegistryMessage.class::cast));
    }

    @Override
    public void onDisconnected(NodeId peer) {
      if (!isForCallers) {
        receiver.onDisconnected(peer);
      }
    }
  }
}
