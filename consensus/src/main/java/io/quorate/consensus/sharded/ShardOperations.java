package io.quorate.consensus.sharded;

import io.quorate.consensus.store.Versioned;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.admin.keys.KeyActionHandler;
import io.quorate.core.codec.Codec;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentStatus;
import io.quorate.core.status.HealthAspect;
import io.quorate.core.status.StatusReportCodec;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Optional;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/** The report and the actions of a sharded store. Each shard also reports as a Raft group. */
final class ShardOperations<K, V> extends KeyActionHandler<K, V> implements Operable.Movable {
  /** After this time, the membership shows the reason of the delay and asks again. */
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final ShardedStore<K, V> store;
  private final ShardBackup backup;
  private final ShardHost host;

  ShardOperations(
      ShardedStore<K, V> store,
      Codec<K> keys,
      Codec<V> values,
      ShardBackup backup,
      ShardHost host) {
    super(keys, values);
    this.store = store;
    this.backup = backup;
    this.host = host;
  }

  @Override
  public CompletableFuture<Report> report() {
    Optional<ShardLayout> layout = store.layout();
    ComponentDetail detail =
        layout
            .<ComponentDetail>map(
                known -> new ComponentDetail.Shards(known.shards(), known.replicas()))
            .orElse(new ComponentDetail.None());
    boolean serves = layout.filter(known -> !known.forming()).isPresent() && host.isCaughtUp();
    return CompletableFuture.completedFuture(
        Report.from(
            StatusReportCodec.encode(
                ComponentStatus.of(store.members(), detail)
                    .with(HealthAspect.SERVING, serves)
                    .withBackup())));
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    return switch (action) {
      case "pause" -> backup.pause();
      case "resume" -> backup.resume(arguments);
      default -> super.act(action, arguments);
    };
  }

  @Override
  public CompletableFuture<?> use(SortedSet<NodeId> nodes) {
    return store.changeNodes(nodes, TIMEOUT);
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
    return backup.write(arguments, out);
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return backup.read(in);
  }

  @Override
  protected CompletableFuture<Optional<V>> get(K key) {
    return store.get(key).thenApply(found -> found.map(Versioned::value));
  }

  @Override
  protected CompletableFuture<?> put(K key, V value) {
    return store.put(key, value);
  }

  @Override
  protected CompletableFuture<?> delete(K key) {
    return store.delete(key);
  }

  @Override
  protected CompletableFuture<?> visit(byte[] prefix, BiConsumer<K, V> visitor) {
    return store.forEach(item -> visitor.accept(item.key(), item.value()));
  }

  @Override
  public Optional<Recoverable> recoverable() {
    return Optional.of(backup);
  }
}
