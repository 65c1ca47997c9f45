package io.quorate.core.pubsub.host;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.BrokerHost;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.TopicStatusCodec;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.rights.ClientFacingHandler;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.transport.Request;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * The service behind a {@link BrokerHost}: answers requests of other nodes, and keeps the answers
 * until the client has confirmed them. Owned by one event loop.
 */
public final class BrokerService {
  private static final int MAX_CLIENTS = 10_000;

  /** The size of an answer with topics, unless a single one is larger. */
  private static final int PAGE_BYTES = 256 << 10;

  /** Limit for unconfirmed commands of one client. */
  static final int WINDOW = 256;

  /** The state of one client. */
  private static final class Client {
    long next;

    /** Answers by number, completed or not. */
    final SortedMap<Long, CompletableFuture<byte[]>> answers = new TreeMap<>();
  }

  private final BrokerConnection broker;
  private final PeerAuthorizer rights;
  private final ClientSessionAuthorizer sessions;
  private final Scope scope;
  private volatile boolean closed;
  private final PeerChannel channel;
  private final long incarnation;

  /** The reason why this host cannot serve now; empty if it can. */
  private final Supplier<Optional<String>> trouble;

  private final Map<String, Client> clients = new LinkedHashMap<>();
  private final SortedMap<String, SessionOutbox> outboxes = new TreeMap<>();

  public BrokerService(Environment environment, BrokerConnection broker, String name) {
    this(environment, broker, name, Optional::empty);
    sessions.expectReaders();
  }

  /**
   * Offers {@code broker} while {@code trouble} is empty; otherwise refuses requests, so that
   * clients try another host.
   */
  public BrokerService(
      Environment environment,
      BrokerConnection broker,
      String name,
      Supplier<Optional<String>> trouble) {
    this.broker = broker;
    this.rights = PeerAuthorizer.of(environment);
    this.trouble = trouble;
    EventLoop loop = environment.eventLoop("broker-" + name);
    this.scope = new Scope(loop, environment.clock(), "broker " + name);
    this.sessions = new ClientSessionAuthorizer(rights, broker, scope);
    RandomGenerator random = environment.random("broker-host-" + name);
    this.incarnation = random.nextLong(1, Long.MAX_VALUE);
    this.channel =
        PeerChannel.open(
            environment,
            serviceOf(name),
            loop,
            new ClientFacingHandler() {
              @Override
              public void onRequest(Request request) {
                requested(request);
              }
            });
  }

  /** The sessions of clients, which all services of this broker share. */
  public ClientSessionAuthorizer sessions() {
    return sessions;
  }

  static String serviceOf(String name) {
    return "broker-" + name;
  }

  private void requested(Request request) {
    BrokerFrames.Ask ask;
    try {
      ask = BrokerFrames.ask(request.payload());
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    Optional<String> why = trouble.get();
    if (why.isPresent()) {
      request.refuse(why.get());
      return;
    }
    switch (ask) {
      case BrokerFrames.Look look -> look(request, look);
      case BrokerFrames.Command _, BrokerFrames.Fetch _ when ask.incarnation() != incarnation ->
          answer(request, BrokerFrames.Status.RESTARTED);
      case BrokerFrames.Command command -> command(request, command);
      case BrokerFrames.Fetch(_, String session, long confirmed) -> {
        // For replicated topics, this serves 0.4.0 alone, whose clients may fall back on such
        // sessions.
        SessionOutbox outbox = outboxes.get(session);
        if (outbox == null || sessions.refusal(request.from(), session).isPresent()) {
          answer(request, BrokerFrames.Status.GONE);
        } else {
          outbox.fetch(request, confirmed);
        }
      }
    }
  }

  private void look(Request request, BrokerFrames.Look look) {
    broker
        .topics(look.pattern())
        .thenApply(all -> readable(all, request.from()))
        .whenComplete((topics, failure) -> {
          if (failure != null) {
            request.respond(
                BrokerFrames.failed(
                    incarnation, FailureInspector.ofOperation("broker failed", failure)));
            return;
          }
          byte[] answer = BrokerFrames.page(incarnation, page(topics, look.after()));
          if (answer.length > channel.maxPayloadBytes()) {
            request.refuse(
                "the status of topics that match "
                    + look.pattern()
                    + " takes "
                    + answer.length
                    + " bytes, an answer carries "
                    + channel.maxPayloadBytes());
          } else {
            request.respond(answer);
          }
        });
  }

  private List<TopicStatus> readable(List<TopicStatus> topics, NodeId peer) {
    return topics.stream()
        .filter(status -> rights.permits(peer, TopicRights.toRead(status.topic())))
        .toList();
  }

  /** A page of topics after {@code after}, of moderate size. */
  private static BrokerFrames.Page page(List<TopicStatus> topics, String after) {
    List<TopicStatus> page = new ArrayList<>();
    long bytes = 0;
    for (TopicStatus topic : topics) {
      if (topic.topic().compareTo(after) > 0) {
        bytes += TopicStatusCodec.INSTANCE.encode(List.of(topic)).length;
        if (bytes > PAGE_BYTES && !page.isEmpty()) {
          return new BrokerFrames.Page(page, true);
        }
        page.add(topic);
      }
    }
    return new BrokerFrames.Page(page, false);
  }

  private void answer(Request request, BrokerFrames.Status status) {
    request.respond(BrokerFrames.status(status, incarnation));
  }

  private void command(Request request, BrokerFrames.Command command) {
    Client client = client(request.from() + " " + command.client(), command);
    client.next = Math.max(client.next, command.oldest());
    client.answers.headMap(command.oldest()).clear();
    if (command.number() > client.next || client.answers.size() >= WINDOW) {
      answer(request, BrokerFrames.Status.OUT_OF_ORDER);
      return;
    }
    if (command.number() == client.next) {
      client.next++;
      client.answers.put(command.number(), carryOutIfGranted(request.from(), command.command()));
    }
    CompletableFuture<byte[]> answer = client.answers.get(command.number());
    if (answer == null) {
      answer(request, BrokerFrames.Status.STALE);
      return;
    }
    answer.thenAccept(request::respond);
  }

  private CompletableFuture<byte[]> carryOutIfGranted(NodeId peer, BrokerCommand command) {
    Optional<String> refusal = rights.refusal(peer, sessions.needsOf(peer, command));
    if (refusal.isEmpty()) {
      return carryOut(sessions.restricted(peer, command));
    }
    return CompletableFuture.completedFuture(
        command instanceof BrokerCommand.Subscribe
            ? BrokerFrames.done(incarnation, TopicRights.endOfSubscription(refusal.get()))
            : BrokerFrames.failed(incarnation, new RefusedException(refusal.get())));
  }

  private Client client(String key, BrokerFrames.Command command) {
    Client client = clients.remove(key);
    if (client == null) {
      client = new Client();
      client.next = command.oldest();
      if (clients.size() >= MAX_CLIENTS) {
        clients.remove(clients.keySet().iterator().next());
      }
    }
    clients.put(key, client);
    return client;
  }

  private CompletableFuture<byte[]> carryOut(BrokerCommand command) {
    if (command instanceof BrokerCommand.OpenSession open
        && !outboxes.containsKey(open.session())) {
      SessionOutbox outbox = new SessionOutbox(broker, scope, incarnation);
      outboxes.put(open.session(), outbox);
      broker.listen(
          open.session(),
          new BrokerConnection.Listener() {
            @Override
            public void heard(List<BrokerEffect> effects) {
              scope.finish(() -> heardFor(open.session(), effects));
            }

            @Override
            public void lost(String reason) {
              scope.finish(() -> drop(open.session()));
            }
          });
    }
    return broker
        .submit(command)
        .handle((outcomes, failure) ->
            failure == null
                ? BrokerFrames.done(incarnation, outcomes)
                : BrokerFrames.failed(
                    incarnation, FailureInspector.ofOperation("broker failed", failure)));
  }

  private void heardFor(String session, List<BrokerEffect> effects) {
    SessionOutbox outbox = outboxes.get(session);
    if (outbox != null) {
      outbox.add(effects);
      if (effects.get(effects.size() - 1) instanceof BrokerEffect.Ended) {
        drop(session);
      }
    }
  }

  private void drop(String session) {
    SessionOutbox outbox = outboxes.remove(session);
    if (outbox != null) {
      broker.forget(session);
      outbox.close();
    }
  }

  /** Stops answering, and completes once all sessions are dropped. */
  public CompletableFuture<Void> close() {
    CompletableFuture<Void> dropped = new CompletableFuture<>();
    closed = true;
    sessions.close();
    channel.close();
    scope.finish(() -> {
      List.copyOf(outboxes.keySet()).forEach(this::drop);
      dropped.complete(null);
    });
    return dropped;
  }

  /** The endpoint is open from the constructor on, so this is complete at once. */
  public CompletableFuture<Void> ready() {
    return closed
        ? CompletableFuture.failedFuture(new RefusedException("the broker's host is closed"))
        : CompletableFuture.completedFuture(null);
  }
}
