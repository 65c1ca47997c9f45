package io.quorate.replication.calls;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.RequestKind;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.Traffic;
import io.quorate.core.remote.WireFormat;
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
 * a zone neither asks nor answers. Owned by the event loop.
 *
 * <pre>
 * 1 byte    version, 1
 * question: the zone of the sender (text)
 * answer:   count, then each node and its zone (texts), as far as the receiver knows them
 * </pre>
 */
public final class PeerZoneExchange implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PeerZoneExchange.class);
  private static final int VERSION = 1;
  private static final int MAX_NAME_BYTES = 64;
  private static final long OPENING_NANOS = 5_000_000_000L;
  private static final RequestKind KIND =
      new RequestKind("zones", Traffic.CONTROL, Duration.ofSeconds(1))
          .withMaxTimeout(Duration.ofSeconds(8));
  private static final Protocol<String, Map<NodeId, String>> PROTOCOL =
      new Protocol<>(
          WireFormat.versioned(
              VERSION, "zone", ByteWriter::text, in -> in.text(MAX_NAME_BYTES, "zone")),
          WireFormat.versioned(VERSION, "zones", PeerZoneExchange::write, PeerZoneExchange::read),
          zone -> KIND);

  private final NodeId self;
  private final Clock clock;
  private final Optional<PeerService<String, Map<NodeId, String>>> peers;

  /** A node's own statement replaces the reports of other nodes. */
  private final Map<NodeId, String> known = new TreeMap<>();

  /** The time since which each node has answered that it lacks this service. */
  private final Map<NodeId, Long> withoutSinceNanos = new TreeMap<>();

  private Runnable onChange = () -> {};

  /** Opens {@code service} if this node has a zone. */
  public PeerZoneExchange(Environment environment, String service, EventLoop loop) {
    this.self = environment.self();
    this.clock = environment.clock();
    environment.zone().ifPresent(zone -> known.put(self, zone));
    Responder<String, Map<NodeId, String>> responder = Responder.immediate(this::answer);
    this.peers =
        environment
            .zone()
            .map(zone -> PeerService.open(environment, service, loop, PROTOCOL, responder));
  }

  /** Returns whether this node has a zone. */
  public boolean isStated() {
    return peers.isPresent();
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
    return FutureCombinators.each(
            nodes, node -> ask(node).thenAccept(zone -> zone.ifPresent(z -> stated.put(node, z))))
        .thenApply(all -> stated);
  }

  private CompletableFuture<Optional<String>> ask(NodeId node) {
    if (node.equals(self)) {
      return CompletableFuture.completedFuture(of(self));
    }
    return peers.orElseThrow().ask(node, known.get(self)).thenApply(result -> learn(node, result));
  }

  private Optional<String> learn(NodeId from, Result<Map<NodeId, String>> result) {
    if (result instanceof Result.Unanswered<?> unanswered) {
      log.debug("zone not learned node={}", from, unanswered.failure());
      if (result instanceof Result.NotOpen) {
        withoutSinceNanos.putIfAbsent(from, clock.monotonicNanos());
      }
      return Optional.empty();
    }
    result
        .orThrow()
        .forEach((node, zone) -> {
          if (node.equals(from) || !known.containsKey(node)) {
            put(node, zone);
          }
        });
    return of(from);
  }

  private Map<NodeId, String> answer(NodeId from, String zone) {
    put(from, zone);
    return known;
  }

  private static void write(ByteWriter out, Map<NodeId, String> zones) {
    out.varint(zones.size());
    zones.forEach((node, zone) -> out.text(node.value()).text(zone));
  }

  private static Map<NodeId, String> read(ByteReader in) {
    Map<NodeId, String> zones = new TreeMap<>();
    for (int left = in.count(2, "zones"); left > 0; left--) {
      zones.put(NodeId.of(in.text(MAX_NAME_BYTES, "node")), in.text(MAX_NAME_BYTES, "zone"));
    }
    return zones;
  }

  @Override
  public void close() {
    peers.ifPresent(PeerService::close);
  }
}
