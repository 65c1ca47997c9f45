package io.quorate.replication.calls;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Futures;
import io.quorate.core.callback.NoServiceException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Learns the {@linkplain Environment#zone zones} of the other nodes of a component. A node without
 * a zone neither asks nor answers, like a node of e35e56a9 or earlier. Owned by the event loop.
 *
 * <pre>
 * 1 byte    version, 1
 * question: the zone of the sender (text)
 * answer:   count, then each node and its zone (texts), as far as the receiver knows them
 * </pre>
 */
public final class Zones implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Zones.class);
  private static final int VERSION = 1;
  private static final int MAX_NAME_BYTES = 64;
  private static final long OPENING_NANOS = 5_000_000_000L;
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration MAX_TIMEOUT = Duration.ofSeconds(8);

  private final NodeId self;
  private final EventLoop loop;
  private final Clock clock;
  private final Optional<Endpoint> endpoint;
  private final Optional<Requests> requests;

  /** A node's own statement replaces the reports of other nodes. */
  private final Map<NodeId, String> known = new TreeMap<>();

  /** The time since which each node has answered that it lacks this service. */
  private final Map<NodeId, Long> withoutSinceNanos = new TreeMap<>();

  private Runnable onChange = () -> {};

  /** Opens {@code service} if this node has a zone. */
  public Zones(Environment environment, String service, EventLoop loop) {
    this.self = environment.self();
    this.loop = loop;
    this.clock = environment.clock();
    environment.zone().ifPresent(zone -> known.put(self, zone));
    Handler handler =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            answer(request);
          }
        };
    this.endpoint =
        environment.zone().map(z -> environment.transport().open(service, loop, handler));
    this.requests =
        endpoint.map(its -> new Requests(its, environment.clock(), MIN_TIMEOUT, MAX_TIMEOUT));
  }

  /** Returns whether this node has a zone. */
  public boolean isStated() {
    return endpoint.isPresent();
  }

  /** The last known zone of {@code node}, which may be down now. */
  public Optional<String> of(NodeId node) {
    return Optional.ofNullable(known.get(node));
  }

  /** All last known zones; a live view. */
  public Map<NodeId, String> all() {
    return Collections.unmodifiableMap(known);
  }

  /** Returns whether {@code node} has run for a few seconds without stating a zone. */
  public boolean hasNone(NodeId node) {
    Long since = withoutSinceNanos.get(node);
    return since != null && clock.monotonicNanos() - since >= OPENING_NANOS;
  }

  /** Takes the zones of other nodes from a stored list. */
  public void remember(Map<NodeId, String> zones) {
    zones.forEach(this::put);
  }

  /** Calls {@code listener} after each change of a known zone. */
  public void onChange(Runnable listener) {
    onChange = listener;
  }

  private void put(NodeId node, String zone) {
    if (!node.equals(self) && !zone.equals(known.put(node, zone))) {
      onChange.run();
    }
  }

  /** Asks {@code nodes}; returns the zones of those that state one now. Never fails. */
  public CompletableFuture<Map<NodeId, String>> ask(Collection<NodeId> nodes) {
    Map<NodeId, String> stated = new TreeMap<>();
    if (!isStated()) {
      return CompletableFuture.completedFuture(stated);
    }
    return Futures.each(
            nodes, node -> ask(node).thenAccept(zone -> zone.ifPresent(z -> stated.put(node, z))))
        .thenApply(all -> stated);
  }

  private CompletableFuture<Optional<String>> ask(NodeId node) {
    if (node.equals(self)) {
      return CompletableFuture.completedFuture(of(self));
    }
    return requests
        .orElseThrow()
        .send(node, new ByteWriter().int8(VERSION).text(known.get(self)).toByteArray())
        .thenApplyAsync(answer -> learn(node, answer), loop)
        .handleAsync(
            (zone, failure) -> {
              if (failure != null) {
                log.debug("zone not learned node={}", node, failure);
                if (Failures.cause(failure) instanceof NoServiceException) {
                  withoutSinceNanos.putIfAbsent(node, clock.monotonicNanos());
                }
                return Optional.empty();
              }
              return zone;
            },
            loop);
  }

  private Optional<String> learn(NodeId from, byte[] answer) {
    ByteReader in = new ByteReader(answer);
    in.expectVersion(VERSION, "zones");
    for (int left = in.count(2, "zones"); left > 0; left--) {
      NodeId node = NodeId.of(in.text(MAX_NAME_BYTES, "node"));
      String zone = in.text(MAX_NAME_BYTES, "zone");
      if (node.equals(from) || !known.containsKey(node)) {
        put(node, zone);
      }
    }
    return of(from);
  }

  private void answer(Request request) {
    try {
      ByteReader in = new ByteReader(request.payload());
      in.expectVersion(VERSION, "zone");
      put(request.from(), in.text(MAX_NAME_BYTES, "zone"));
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    ByteWriter out = new ByteWriter().int8(VERSION).varint(known.size());
    known.forEach((node, zone) -> out.text(node.value()).text(zone));
    request.respond(out.toByteArray());
  }

  @Override
  public void close() {
    endpoint.ifPresent(Endpoint::close);
  }
}
