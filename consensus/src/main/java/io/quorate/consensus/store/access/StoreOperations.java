package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.admin.keys.KeyActionHandler;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/** The actions of a store, or of a view, which is backed up with the store that contains it. */
public final class StoreOperations<K, V> extends KeyActionHandler<K, V> {
  private static final int PAGE_ITEMS = 256;

  private final StoreAccess access;
  private final Codec<K> keys;
  private final Codec<V> values;

  public StoreOperations(StoreAccess access, Codec<K> keys, Codec<V> values) {
    super(keys, values);
    this.access = access;
    this.keys = keys;
    this.values = EvolvingCodec.forValues(values);
  }

  @Override
  public CompletableFuture<Report> report() {
    return CompletableFuture.completedFuture(
        Report.of("group", access.node().group()).with("backup", access instanceof LocalAccess));
  }

  @Override
  protected CompletableFuture<Optional<V>> get(K key) {
    return access
        .get(keys.encode(key), Read.LINEARIZABLE, Optional::ofNullable)
        .thenApply(found -> found.map(record -> values.decode(record.value())));
  }

  @Override
  protected CompletableFuture<?> put(K key, V value) {
    return write(new StoreMutation(keys.encode(key), values.encode(value), 0));
  }

  @Override
  protected CompletableFuture<?> delete(K key) {
    return write(new StoreMutation(keys.encode(key), null, 0));
  }

  private CompletableFuture<?> write(StoreMutation change) {
    return access.submit(new StoreCommand(List.of(), List.of(change), List.of()), done -> done);
  }

  @Override
  protected CompletableFuture<?> visit(byte[] prefix, BiConsumer<K, V> visitor) {
    return visit(prefix, ScanRange.endOf(prefix), visitor);
  }

  private CompletableFuture<Void> visit(byte[] from, byte[] to, BiConsumer<K, V> visitor) {
    return access
        .scan(
            new ScanRange(from, to, PAGE_ITEMS, true),
            Read.LINEARIZABLE,
            StoreAccess.Stretch::found)
        .thenCompose(page -> {
          if (page.isEmpty()) {
            return CompletableFuture.completedFuture(null);
          }
          for (KeyedRecord item : page) {
            visitor.accept(keys.decode(item.key()), values.decode(item.record().value()));
          }
          byte[] last = page.get(page.size() - 1).key();
          return visit(Arrays.copyOf(last, last.length + 1), to, visitor);
        });
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
    return new StoreBackupStream(access)
        .write(key -> access instanceof LocalAccess own && own.isAgreed(key) ? null : key, out);
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return new StoreBackupStream(access).read(in);
  }

  @Override
  public Optional<Recoverable> recoverable() {
    return access instanceof LocalAccess own
        ? Optional.of(new StoreRecovery(own, arguments -> key -> !own.isAgreed(key)))
        : Optional.empty();
  }
}
