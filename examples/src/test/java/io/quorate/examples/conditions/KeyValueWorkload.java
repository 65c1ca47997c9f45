package io.quorate.examples.conditions;

import io.quorate.core.NodeId;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** The workload of any map: each operation writes a key and reads it back. */
abstract class KeyValueWorkload extends Workload implements Workload.Filling {
  private static final int ITEM_BYTES = 100_000;
  private static final int TRANSFER_ITEMS = 320;
  private static final String ITEM = "item-";

  final Ledger ledger = new Ledger();

  KeyValueWorkload(Cluster cluster) {
    super(cluster);
  }

  abstract CompletableFuture<?> put(NodeId node, String key, byte[] value);

  abstract CompletableFuture<Optional<byte[]>> get(NodeId node, String key);

  abstract CompletableFuture<?> delete(NodeId node, String key);

  /** The key of an operation. By default all members write the same keys. */
  String key(NodeId caller, int number) {
    return "key-" + number % 5;
  }

  /** Waits until every member must return every acknowledged write. */
  void settle() {}

  @Override
  CompletableFuture<?> operate(int number) {
    NodeId caller = cluster.caller(number);
    String key = key(caller, number);
    return write(caller, key, payload(number, 100)).thenCompose(written -> read(caller, key));
  }

  @Override
  void verify() {
    settle();
    for (String key : ledger.keys()) {
      // Large items are read only on the member that has received them by a transfer.
      List<NodeId> nodes = key.startsWith(ITEM) ? List.of(cluster.lastMember()) : cluster.members();
      for (NodeId node : nodes) {
        cluster.retry("reading " + key + " on " + node, () -> read(node, key));
      }
    }
  }

  @Override
  public int itemBytes() {
    return ITEM_BYTES;
  }

  @Override
  public CompletableFuture<?> store(int item) {
    return write(cluster.victim(), ITEM + item, payload(item, ITEM_BYTES));
  }

  @Override
  public void deleteNineTenths(int count) {
    for (int item = 0; item < count; item++) {
      String key = ITEM + item;
      if (item % 10 != 0) {
        cluster.retry(
            "a deletion on a full disk",
            () -> ledger.record(key, Optional.empty(), delete(cluster.victim(), key)));
      }
    }
  }

  /** Stops the last member, stores 32 MB without it, and returns the number of bytes. */
  final long storeWithoutLastMember() {
    cluster.stop(cluster.lastMember());
    for (int i = 0; i < TRANSFER_ITEMS; i++) {
      int item = i;
      cluster.retry("a write with one member down", () -> store(item));
    }
    return (long) TRANSFER_ITEMS * ITEM_BYTES;
  }

  /** Takes a backup, runs {@code work}, restores the backup and verifies all keys. */
  final void restoreOlderBackup(
      Function<OutputStream, CompletableFuture<Long>> backup,
      Runnable work,
      Function<InputStream, CompletableFuture<Long>> restore) {
    settle();
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    cluster.await(backup.apply(file));
    Runnable recordRestore = ledger.backup();
    work.run();
    settle();
    cluster.await(restore.apply(new ByteArrayInputStream(file.toByteArray())));
    recordRestore.run();
    verify();
  }

  private CompletableFuture<?> write(NodeId node, String key, byte[] value) {
    return ledger.record(key, Optional.of(value), put(node, key, value));
  }

  private CompletableFuture<Void> read(NodeId node, String key) {
    return get(node, key)
        .thenAccept(value ->
            cluster.requireSafe(
                ledger.allows(key, value),
                node + " returns " + (value.isEmpty() ? "no" : "a wrong") + " value: " + key));
  }
}
