package io.quorate.examples.node;

import io.quorate.replication.quorum.KeyValue;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.concurrent.CompletableFuture;

/** Writes all keys of a store to a stream, and restores them from one. */
interface StoreBackupAccess {
  /** Completes with the number of keys; the stream stays open. */
  CompletableFuture<Long> backup(OutputStream out);

  /** As above; keys that are not in the stream stay. */
  CompletableFuture<Long> restore(InputStream in);

  /** Returns the backups of {@code store}, once it is open. */
  static StoreBackupAccess of(CompletableFuture<? extends KeyValue<?, ?>> store) {
    return new StoreBackupAccess() {
      @Override
      public CompletableFuture<Long> backup(OutputStream out) {
        return store.thenCompose(open -> open.backup(out));
      }

      @Override
      public CompletableFuture<Long> restore(InputStream in) {
        return store.thenCompose(open -> open.restore(in));
      }
    };
  }
}
