package io.quorate.replication.replica;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Failures;
import io.quorate.core.transport.Endpoint;
import io.quorate.replication.Tag;
import io.quorate.replication.calls.Values;
import io.quorate.replication.local.Cell;
import io.quorate.replication.local.Key;
import io.quorate.replication.local.Stored;
import io.quorate.replication.merkle.MerkleTree;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;

/**
 * One comparison with one peer: down the two trees where they differ, then key by key, newer
 * versions to whichever side lacks them. Once it has succeeded each side holds, durably, what the
 * other held when it began. Costs a few hundred bytes for each difference.
 *
 * <p>The differing leaves are compared in batches. Batches share no keys, so several run at once
 * over a long round trip. Runs on the table's event loop.
 */
final class RepairExchange {
  private static final int NODES_PER_REQUEST = 256;
  private static final int LEAVES_PER_REQUEST = 64;
  private static final int KEYS_PER_REQUEST = 256;
  private static final int FETCH_BYTES = 64 << 10;
  private static final int PUSH_BYTES = 256 << 10;

  private final CellTable table;
  private final Arrival arrival;
  private final Endpoint endpoint;
  private final EventLoop loop;
  private final NodeId peer;
  private final RepairMessage.Scope scope;
  private final List<NodeId> set;
  private final Pace pace;
  private final Pipeline pipeline;
  private final LeftOut leftOut;
  private final boolean isOldCopy;
  private final CompletableFuture<Result> result = new CompletableFuture<>();
  private final Deque<Integer> leaves = new ArrayDeque<>();
  private RepairMessage.Standing standing;
  private int leavesPerRequest = LEAVES_PER_REQUEST;

  /** The batches of leaves that have begun and not ended. */
  private int batches;

  private int missing;
  private int received;
  private int sent;
  private long bytes;
  private long lastSequence;

  /**
   * The result of an exchange.
   *
   * @param peer how far the peer may be relied on
   * @param received cells that were newer at the peer
   * @param sent cells that were newer here
   * @param missing cells that were newer at the peer and did not come: forgotten there meanwhile,
   *     or damaged
   * @param bytes carried both ways, without what the transport adds
   */
  record Result(
      RepairMessage.Standing peer, int received, int sent, int missing, long bytes) {
    Result plus(Result more) {
      return new Result(
          more.peer,
          received + more.received,
          sent + more.sent,
          missing + more.missing,
          bytes + more.bytes);
    }
  }

  /** The components that all exchanges of one replica share. */
  record Tools(
      CellTable table, Arrival arrival, Endpoint endpoint, Pipeline.Link link, LeftOut leftOut) {}

  /**
   * An exchange about what {@code set} shares.
   *
   * @param isOldCopy whether keys here may have been deleted since: those that a serving peer has
   *     forgotten are dropped instead of given to it
   */
  RepairExchange(Tools tools, NodeId peer, List<NodeId> set, Pace pace, boolean isOldCopy) {
    this.table = tools.table;
    this.arrival = tools.arrival;
    this.endpoint = tools.endpoint;
    this.loop = tools.link.loop();
    this.leftOut = tools.leftOut;
    this.peer = peer;
    this.set = set;
    this.pace = pace;
    this.pipeline = new Pipeline(tools.link, peer);
    this.isOldCopy = isOldCopy;
    this.scope = new RepairMessage.Scope(table.topology().epoch(), set);
  }

  CompletableFuture<Result> run() {
    ask(
        new RepairMessage.Root(scope),
        RepairMessage.Summary.class,
        answer -> {
          standing = answer.standing();
          if (answer.root() == table.treeOf(set).root()) {
            finish();
          } else {
            descend(0, new ArrayDeque<>(List.of(0)), new ArrayList<>());
          }
        });
    return result;
  }

  /** Compares the children of {@code nodes}, then goes on with those that differ. */
  private void descend(int level, Deque<Integer> nodes, List<Integer> differing) {
    if (nodes.isEmpty()) {
      if (level + 1 == MerkleTree.DEPTH) {
        leaves.addAll(differing);
        nextLeaves();
      } else {
        descend(level + 1, new ArrayDeque<>(differing), new ArrayList<>());
      }
      return;
    }
    List<Integer> batch = take(nodes, NODES_PER_REQUEST);
    ask(
        new RepairMessage.Children(scope, level, batch),
        RepairMessage.Hashes.class,
        answer -> {
          if (answer.hashes().length != batch.size() * MerkleTree.FAN_OUT) {
            fail(new RefusedException("peer " + peer + " sent a wrong number of hashes"));
            return;
          }
          long[] theirs = new long[MerkleTree.FAN_OUT];
          for (int i = 0; i < batch.size(); i++) {
            System.arraycopy(
                answer.hashes(), i * MerkleTree.FAN_OUT, theirs, 0, MerkleTree.FAN_OUT);
            differing.addAll(table.treeOf(set).differing(level, batch.get(i), theirs));
          }
          descend(level, nodes, differing);
        });
  }

  private static <T> List<T> take(Deque<T> from, int max) {
    List<T> taken = new ArrayList<>();
    while (taken.size() < max && !from.isEmpty()) {
      taken.add(from.poll());
    }
    return taken;
  }

  private void nextLeaves() {
    if (leaves.isEmpty() && batches == 0) {
      finish();
      return;
    }
    while (!leaves.isEmpty() && batches < pipeline.batches() && !result.isDone()) {
      batches++;
      beginBatch(take(leaves, leavesPerRequest));
    }
  }

  private void endBatch() {
    batches--;
    nextLeaves();
  }

  private void beginBatch(List<Integer> batch) {
    ask(
        new RepairMessage.Leaves(scope, batch),
        RepairMessage.Versions.class,
        answer -> compareLeaves(batch, answer.versions()),
        failure -> {
          if (batch.size() == 1) {
            fail(failure);
            return;
          }
          // With very many keys, or long ones, the answer may be more than a message carries.
          leavesPerRequest = Math.min(leavesPerRequest, Math.max(1, batch.size() / 4));
          leaves.addAll(batch);
          endBatch();
        });
  }

  private void compareLeaves(List<Integer> batch, List<RepairMessage.Version> theirs) {
    table
        .keys()
        .sharedBy(set, batch)
        .whenComplete(
            (ours, failure) -> {
              if (failure != null) {
                fail(Failures.cause(failure));
              } else if (isOutdated()) {
                fail(outdated());
              } else if (!result.isDone()) {
                compare(ours, theirs);
              }
            });
  }

  private void compare(Collection<Stored> ours, List<RepairMessage.Version> theirs) {
    Deque<Key> wanted = new ArrayDeque<>();
    Deque<Key> offered = new ArrayDeque<>();
    // Deleted since, perhaps, and written anew: not to be merged with what was there before.
    List<Key> replaced = new ArrayList<>();
    List<Key> forgotten = new ArrayList<>();
    Map<Key, Tag> held = new HashMap<>();
    ours.forEach(its -> held.put(its.key(), its.tag()));
    Map<Key, Tag> known = new HashMap<>();
    for (RepairMessage.Version version : theirs) {
      Key key = version.key();
      known.put(key, version.tag());
      Tag our = held.getOrDefault(key, Tag.NONE);
      if (version.tag().compareTo(our) > 0) {
        if (isOldCopy && !our.isNone() && standing.serving() && our.time() <= standing.floor()) {
          replaced.add(key);
        }
        wanted.add(key);
      }
    }
    for (Stored its : ours) {
      Key key = its.key();
      if (its.tag().compareTo(known.getOrDefault(key, Tag.NONE)) > 0) {
        if (isForgottenThere(its, known.containsKey(key))) {
          forgotten.add(key);
        } else {
          offered.add(key);
        }
      }
    }
    remove(replaced, held, table::drop)
        .thenCompose(v -> remove(forgotten, held, table::forget))
        .whenComplete(
            (removed, failure) -> {
              if (failure == null) {
                fetch(wanted, offered);
              } else {
                fail(Failures.cause(failure));
              }
            });
  }

  /** Removes {@code keys}, unless they were written after they had been listed. */
  private CompletableFuture<Void> remove(
      List<Key> keys, Map<Key, Tag> listed, ToLongFunction<Key> removal) {
    return table
        .keys()
        .forEachFound(
            keys,
            key -> {
              if (table.tagOf(key).equals(listed.get(key))) {
                lastSequence = Math.max(lastSequence, removal.applyAsLong(key));
              }
            });
  }

  /**
   * Returns whether the peer has forgotten a deletion or expiry of the key, as replicas do once all
   * hold it. An old copy may still have the value that was there before.
   */
  private boolean isForgottenThere(Stored ours, boolean isThere) {
    return !isThere
        && standing.serving()
        && ours.tag().time() <= standing.floor()
        && (isOldCopy || table.isDead(ours));
  }

  private void fetch(Deque<Key> wanted, Deque<Key> offered) {
    if (wanted.isEmpty()) {
      push(offered, new ArrayList<>(), 0);
      return;
    }
    List<Key> batch = new ArrayList<>();
    for (int size = 0; !wanted.isEmpty() && batch.size() < KEYS_PER_REQUEST && size < FETCH_BYTES; ) {
      size += wanted.peek().bytes().length;
      batch.add(wanted.poll());
    }
    ask(
        new RepairMessage.Fetch(scope, batch),
        RepairMessage.Cells.class,
        answer -> {
          Set<Key> got = new HashSet<>();
          answer.cells().forEach(held -> got.add(held.key()));
          received += got.size();
          // The answer may have been full; what is not in it any more has been forgotten there.
          if (got.isEmpty()) {
            missing += batch.size();
          } else {
            for (int i = batch.size() - 1; i >= 0; i--) {
              if (!got.contains(batch.get(i))) {
                wanted.addFirst(batch.get(i));
              }
            }
          }
          Arrivals.takeAll(arrival, answer.cells())
              .whenComplete(
                  (sequence, failure) -> {
                    if (failure != null) {
                      fail(failure);
                    } else {
                      lastSequence = Math.max(lastSequence, sequence);
                      fetch(wanted, offered);
                    }
                  });
        });
  }

  private void push(Deque<Key> offered, List<RepairMessage.Held> batch, int batchBytes) {
    if (offered.isEmpty() && batch.isEmpty()) {
      endBatch();
    } else if (offered.isEmpty() || batchBytes > PUSH_BYTES || batch.size() == KEYS_PER_REQUEST) {
      sent += batch.size();
      ask(
          new RepairMessage.Push(scope, batch),
          RepairMessage.Taken.class,
          taken -> push(offered, new ArrayList<>(), 0));
    } else {
      Key key = offered.poll();
      table
          .read(key)
          .whenCompleteAsync(
              (cell, failure) -> {
                if (failure == null && cell.isPresent()) {
                  push(offered, batch, batchBytes, key, cell.get());
                } else {
                  push(offered, batch, batchBytes);
                }
              },
              loop);
    }
  }

  /** Goes on with one more cell; what is pushed already goes first if there is no room for both. */
  private void push(
      Deque<Key> offered, List<RepairMessage.Held> batch, int batchBytes, Key key, Cell cell) {
    int bytes = Values.OVERHEAD_BYTES + key.bytes().length + cell.value().length;
    if (bytes > endpoint.maxPayloadBytes()) {
      leftOut.tell(key, cell.value().length + " bytes are more than a message carries");
      push(offered, batch, batchBytes);
    } else if (batchBytes + bytes > endpoint.maxPayloadBytes()) {
      offered.addFirst(key);
      push(offered, batch, PUSH_BYTES + 1);
    } else {
      batch.add(new RepairMessage.Held(key, cell));
      push(offered, batch, batchBytes + bytes);
    }
  }

  private interface Then<T> {
    void accept(T answer);
  }

  private <T extends RepairMessage> void ask(
      RepairMessage question, Class<T> expected, Then<T> then) {
    ask(question, expected, then, this::fail);
  }

  private <T extends RepairMessage> void ask(
      RepairMessage question, Class<T> expected, Then<T> then, Then<Throwable> otherwise) {
    if (result.isDone()) {
      return;
    }
    byte[] payload = RepairMessage.CODEC.encode(question);
    bytes += payload.length;
    pipeline
        .request(question, payload)
        .whenComplete(
            (answer, failure) -> {
              if (failure != null) {
                otherwise.accept(failure);
                return;
              }
              bytes += answer.length;
              pace.spend(payload.length + answer.length, () -> take(answer, expected, then));
            });
  }

  private <T extends RepairMessage> void take(byte[] answer, Class<T> expected, Then<T> then) {
    if (result.isDone()) {
      return;
    }
    if (isOutdated()) {
      fail(outdated());
      return;
    }
    try {
      RepairMessage message = RepairMessage.CODEC.decode(answer);
      if (expected.isInstance(message)) {
        then.accept(expected.cast(message));
      } else {
        fail(new RefusedException("peer " + peer + " answered " + message));
      }
    } catch (RuntimeException e) {
      fail(e);
    }
  }

  private boolean isOutdated() {
    return table.topology().epoch() != scope.epoch();
  }

  private RefusedException outdated() {
    return new RefusedException("the placement has changed since epoch " + scope.epoch());
  }

  private void fail(Throwable failure) {
    pipeline.dropWaiting();
    result.completeExceptionally(failure);
  }

  private void finish() {
    table
        .store()
        .whenDurable(
            lastSequence,
            () -> result.complete(new Result(standing, received, sent, missing, bytes)));
  }
}
