package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.replica.InternalKeyCodec;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Caches this node's clients of the shards that it uses. An open client asks for the members of its
 * shard from time to time, so unused clients are closed. Thread-safe.
 */
final class ShardClientCache {
  /** The time without use after which a client is closed; much longer than any operation. */
  private static final Duration IDLE = Duration.ofMinutes(2);

  /** The shortest time between two searches for one shard. */
  private static final long SEARCH_NANOS = 2_000_000_000L;

  /** Copies neither keys nor values, which {@link StoreCodecs} has encoded already. */
  private static final InternalKeyCodec ENCODED = new InternalKeyCodec() {};

  private final Environment environment;
  private final ShardMemberQuery members;
  private final String name;
  private final RaftOptions options;
  private final Scope scope;

  private final SortedMap<Integer, Client> open = new TreeMap<>();
  private boolean closed;

  /** The client of one shard. */
  private static final class Client {
    /** The layout of the last use; {@link #owners} are its owners of the shard. */
    ShardLayout layout;

    /** The owners of the shard that the client knows. */
    List<NodeId> owners;

    final ConsistentStore<byte[], byte[]> store;
    int pins;

    /** True if the client was used since the last search for unused ones. */
    boolean used;

    /** True once one of {@link #owners} knows the members of the shard. */
    volatile boolean located;

    long nextSearchNanos;

    Client(List<NodeId> owners, ConsistentStore<byte[], byte[]> store, long nowNanos) {
      this.nextSearchNanos = nowNanos;
      this.owners = owners;
      this.store = store;
    }
  }

  ShardClientCache(Environment environment, String name, RaftOptions options) {
    this.options = options;
    this.environment = environment;
    this.name = name;
    this.members = new ShardMemberQuery(environment, name);
    this.scope =
        new Scope(environment.eventLoop(ShardedStore.LOOP), environment.clock(), "store " + name);
  }

  /**
   * Returns the client of a shard, for one operation.
   *
   * @throws RefusedException if the store is closed
   */
  ConsistentStore<byte[], byte[]> shard(ShardLayout layout, int shard) {
    return client(layout, shard).store;
  }

  private synchronized Client client(ShardLayout layout, int shard) {
    if (closed) {
      throw new RefusedException("store " + name + " is closed");
    }
    long nowNanos = environment.clock().monotonicNanos();
    Client client = open.get(shard);
    List<NodeId> owners =
        client != null && client.layout == layout ? client.owners : layout.owners(shard);
    if (client == null) {
      if (open.isEmpty()) {
        scope.schedule(IDLE.toNanos(), this::closeUnused);
      }
      client =
          new Client(
              owners,
              ConsistentStore.remote(
                  environment, ShardHost.group(name, shard), owners, ENCODED, ENCODED, options),
              nowNanos);
      open.put(shard, client);
    } else if (!owners.equals(client.owners)) {
      client.owners = owners;
      client.located = false;
      members.moved(shard, owners);
    }
    client.layout = layout;
    client.used = true;
    if (!client.located && layout.hasChanged() && nowNanos - client.nextSearchNanos >= 0) {
      client.nextSearchNanos = nowNanos + SEARCH_NANOS;
      locate(client, layout, shard);
    }
    return client;
  }

  private void locate(Client client, ShardLayout layout, int shard) {
    members
        .locate(shard, layout)
        .whenComplete((known, failure) -> client.located = failure == null && known);
  }

  /** Returns the client of a shard, which stays open until the result is closed. */
  synchronized Pin pin(ShardLayout layout, int shard) {
    return new Pin(client(layout, shard));
  }

  /** Keeps a client open. Close it once. */
  final class Pin {
    private final Client client;

    private Pin(Client client) {
      this.client = client;
      client.pins++;
    }

    ConsistentStore<byte[], byte[]> store() {
      return client.store;
    }

    void close() {
      synchronized (ShardClientCache.this) {
        client.pins--;
      }
    }
  }

  synchronized boolean isClosed() {
    return closed;
  }

  private void closeUnused() {
    List<Client> unused;
    synchronized (this) {
      unused = open.values().stream().filter(client -> !client.used && client.pins == 0).toList();
      open.values().removeAll(unused);
      open.values().forEach(client -> client.used = false);
      if (!open.isEmpty()) {
        scope.schedule(IDLE.toNanos(), this::closeUnused);
      }
    }
    unused.forEach(client -> client.store.close());
  }

  /** Completes when a shard has answered a read, and fails after the time for one operation. */
  CompletableFuture<?> ask(ShardLayout layout, int shard) {
    return shard(layout, shard).get(ShardKeyFormat.transactions());
  }

  /** As {@link #ask}, for all shards. */
  CompletableFuture<Void> ready(ShardLayout layout) {
    List<CompletableFuture<?>> all = new ArrayList<>();
    for (int shard = 0; shard < layout.shards(); shard++) {
      all.add(ask(layout, shard));
    }
    return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
  }

  void close() {
    List<Client> all;
    synchronized (this) {
      closed = true;
      all = List.copyOf(open.values());
      open.clear();
    }
    all.forEach(client -> client.store.close());
  }
}
