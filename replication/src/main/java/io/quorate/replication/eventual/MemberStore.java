package io.quorate.replication.eventual;

import static io.quorate.replication.calls.Values.required;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.replication.calls.Calls;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.local.Cell;
import io.quorate.replication.local.Key;
import io.quorate.replication.scan.Scan;
import java.io.OutputStream;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;

/** The common part of a member's stores, whichever way they resolve conflicts. */
abstract class MemberStore {
  private static final long RECENT_NANOS = 60_000_000_000L;

  final EventualNode node;
  private volatile Registration operations = () -> {};

  MemberStore(EventualNode node) {
    this.node = node;
  }

  /**
   * Writes locally and notifies the other members; completes with {@code written} once the write is
   * durable, and a deletion is older than all later writes of other members.
   */
  final <T> void write(Key key, Cell cell, CompletableFuture<T> result, T written) {
    long sequence = node.table().keep(key, cell);
    node.calls().takesEffect(result);
    node.tell(key, cell);
    Runnable done = () -> result.complete(written);
    node.table()
        .store()
        .whenDurable(sequence, cell.isTombstone() ? () -> node.whenPast(cell.tag(), done) : done);
  }

  static RefusedException damaged(Throwable failure) {
    return new RefusedException("the value is damaged on this node", failure);
  }

  /** Shows this store to operators until it closes. */
  final void register(
      Environment environment, String kind, EventualOptions options, Operable operable) {
    String name = StoreName.forOperators(options.name(), options.local().directory());
    operations = Admin.of(environment).register(kind, name, operable);
  }

  final CompletableFuture<Report> report() {
    return node.calls()
        .begin(
            Calls.NO_LIMIT,
            result ->
                result.complete(
                    Report.of("backup", true)
                        .with("members", node.table().topology().nodes())
                        .with("writable", node.table().store().isWritable())
                        .with("keys", node.table().size())));
  }

  /** Scans all keys of this member. */
  Scan scan() {
    return node.scan(page -> {});
  }

  public CompletableFuture<Long> count() {
    return scan().count();
  }

  public CompletableFuture<Long> backup(OutputStream out) {
    return scan().backup(required("out", out));
  }

  /**
   * Refuses the backup of a member that is new or cut off, and so lacks the writes of others. A
   * dead member fails the repair, but must not prevent a backup.
   */
  final CompletableFuture<Long> backupAfterRepair(OutputStream out) {
    return ready()
        .thenCompose(synced -> repair())
        .thenApply(cells -> true)
        .exceptionallyCompose(unreachable -> staleness().thenApply(MemberStore::hasRecentPeer))
        .thenCompose(
            current -> {
              if (!current) {
                throw new RefusedException("this node has not synced with any other member lately");
              }
              return backup(out);
            });
  }

  private static boolean hasRecentPeer(Staleness staleness) {
    return staleness.boundNanos().values().stream().anyMatch(nanos -> nanos < RECENT_NANOS);
  }

  public CompletableFuture<Void> changeMembers(Collection<NodeId> members) {
    return node.changeMembers(members);
  }

  public CompletableFuture<Void> changeMembersEverywhere(Collection<NodeId> members) {
    return node.changeMembersEverywhere(members);
  }

  public CompletableFuture<Void> ready() {
    return node.ready();
  }

  public CompletableFuture<Integer> repair() {
    return node.repair();
  }

  public CompletableFuture<Staleness> staleness() {
    return node.staleness();
  }

  public CompletableFuture<Void> shutdown() {
    operations.close();
    return node.shutdownForUser();
  }

  public CompletableFuture<Void> ended() {
    return node.outcome();
  }

  public void close() {
    operations.close();
    node.shutdown();
  }
}
