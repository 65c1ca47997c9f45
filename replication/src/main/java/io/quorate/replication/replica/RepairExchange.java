package io.quorate.replication.replica;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.Tag;
import io.quorate.replication.calls.BulkTransferPipeline;
import io.quorate.replication.calls.KeyValueConverter;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.local.store.Stored;
import io.quorate.replication.merkle.MerkleTree;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;

/**
 * One comparison with one peer: down the two trees where they differ, then key by key, newer
 * versions to whichever side lacks them. Once it has succeeded each side holds, durably, what the
 * other held when it began. Costs a few hundred bytes for each difference.
 *
 * <p>The differing leaves are listed in batches, while the cells of earlier batches travel in as
 * many pieces as the link carries. Runs on the table's event loop.
 */
final class RepairExchange {
  private static final int NODES_PER_REQUEST = 256;
  private static final int LEAVES_PER_REQUEST = 64;
  private static final int KEYS_PER_REQUEST = 256;
  private static final int FETCH_BYTES = 64 << 10;

  /** No further leaves are listed while so many keys wait for their transfer. */
  private static final int MAX_WAITING_KEYS = 4_096;

  /** A push that takes so much longer than a few round trips has waited in the peer's intake. */
  private static final long HELD_NANOS = 400_000_000;

  private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

  private final RepairExchangeGroup all;
  private final RepairExchangeGroup.Tools tools;
  private final CellTable table;
  private final RepairMessage.Scope scope;
  private final List<NodeId> set;
  private final boolean isOldCopy;
  private final CompletableFuture<Result> result = new CompletableFuture<>();
  private final Deque<Integer> leaves = new ArrayDeque<>();
  private final Deque<RepairMessage.Version> wanted = new ArrayDeque<>();
  private final Deque<Key> offered = new ArrayDeque<>();
  private final CellReadAhead reads;
  private RepairMessage.Standing standing;
  private int leavesPerRequest = LEAVES_PER_REQUEST;

  /** The requests that have been sent, and whose answers have not been handled completely. */
  private int lists;

  private int fetches;
  private int pushes;

  /** True while a turn of the respective pipeline is awaited or in progress. */
  private boolean listing;

  private boolean moving;

  /** True while the peer receives the cells of this set from another source. */
  private boolean held;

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

  /** Creates the exchange about the keys that {@code set} shares. */
  RepairExchange(RepairExchangeGroup all, List<NodeId> set, boolean isOldCopy) {
    this.all = all;
    this.tools = all.tools;
    this.table = tools.table;
    this.set = set;
    this.reads = new CellReadAhead(tools.pending::read);
    this.isOldCopy = isOldCopy;
    this.scope = new RepairMessage.Scope(table.topology().epoch(), set);
  }

  /** Begins the exchange. A failure goes to {@link RepairExchangeGroup#fail} instead of the result. */
  CompletableFuture<Result> run() {
    then(
        askInTurn(new RepairMessage.Root(scope), 0, RepairMessage.Summary.class),
        answer -> {
          standing = answer.standing();
          if (answer.root() == table.treeOf(set).root()) {
            proceed();
          } else {
            descend(0, List.of(0));
          }
          all.beginMore();
        });
    return result;
  }

  /** Compares the children of {@code nodes}, then goes on with those that differ. */
  private void descend(int level, List<Integer> nodes) {
    if (level == MerkleTree.DEPTH) {
      leaves.addAll(nodes);
      proceed();
      return;
    }
    List<Integer> differing = new ArrayList<>();
    List<CompletableFuture<Void>> compared = new ArrayList<>();
    for (Deque<Integer> rest = new ArrayDeque<>(nodes); !rest.isEmpty(); ) {
      List<Integer> batch = take(rest, NODES_PER_REQUEST);
      compared.add(
          askInTurn(
                  new RepairMessage.Children(scope, level, batch),
                  batch.size() * MerkleTree.FAN_OUT * Long.BYTES,
                  RepairMessage.Hashes.class)
              .thenAccept(answer -> differing.addAll(differing(level, batch, answer.hashes()))));
    }
    then(
        FutureCombinators.all(compared),
        done -> descend(level + 1, differing));
  }

  private List<Integer> differing(int level, List<Integer> nodes, long[] hashes) {
    if (hashes.length != nodes.size() * MerkleTree.FAN_OUT) {
      throw new RefusedException("peer " + all.peer + " sent a wrong number of hashes");
    }
    List<Integer> differing = new ArrayList<>();
    long[] theirs = new long[MerkleTree.FAN_OUT];
    for (int i = 0; i < nodes.size(); i++) {
      System.arraycopy(hashes, i * MerkleTree.FAN_OUT, theirs, 0, MerkleTree.FAN_OUT);
      differing.addAll(table.treeOf(set).differing(level, nodes.get(i), theirs));
    }
    return differing;
  }

  private static <T> List<T> take(Deque<T> from, int max) {
    List<T> taken = new ArrayList<>();
    while (taken.size() < max && !from.isEmpty()) {
      taken.add(from.poll());
    }
    return taken;
  }

  /** Asks for the turns that the remaining work needs, or ends the exchange. */
  private void proceed() {
    if (!listing
        && !leaves.isEmpty()
        && lists < all.atOnce()
        && wanted.size() + offered.size() < MAX_WAITING_KEYS) {
      listing = true;
      inTurn(all.summaries, this::list, () -> listing = false);
    }
    if (!moving && (!wanted.isEmpty() || !offered.isEmpty() && !(held && pushes > 0))) {
      moving = true;
      inTurn(all.cells, () -> wanted.isEmpty() ? push() : fetch(), () -> moving = false);
    }
    if (!listing && !moving && lists + fetches + pushes == 0) {
      then(tools.pending.durable(lastSequence), done -> result.complete(outcome()));
    }
  }

  private Result outcome() {
    return new Result(standing, received, sent, missing, bytes);
  }

  private void inTurn(BulkTransferPipeline pipeline, Supplier<CompletableFuture<Void>> turn, Runnable ended) {
    pipeline.inTurn(
        () -> {
          CompletableFuture<Void> taken = all.isOver() ? DONE : DONE.thenCompose(go -> turn.get());
          then(
              taken,
              done -> {
                ended.run();
                proceed();
              });
          return taken;
        });
  }

  private CompletableFuture<Void> list() {
    List<Integer> batch = take(leaves, leavesPerRequest);
    RepairMessage.Leaves question = new RepairMessage.Leaves(scope, batch, true);
    lists++;
    CompletableFuture<Void> compared =
        ask(all.summaries, encode(question), all.listBytes)
            .handle(
                (answer, failure) ->
                    failure == null ? compareLeaves(batch, answer) : split(batch, failure))
            .thenCompose(next -> next);
    then(
        compared,
        done -> {
          lists--;
          proceed();
        });
    return DONE;
  }

  /** With very many keys, or long ones, the answer may be more than a message carries. */
  private CompletableFuture<Void> split(List<Integer> batch, Throwable failure) {
    if (batch.size() == 1) {
      return CompletableFuture.failedFuture(failure);
    }
    leavesPerRequest = Math.min(leavesPerRequest, Math.max(1, batch.size() / 4));
    leaves.addAll(batch);
    return DONE;
  }

  private CompletableFuture<Void> compareLeaves(List<Integer> batch, byte[] answer) {
    all.listBytes = answer.length;
    List<RepairMessage.Version> theirs = decode(answer, RepairMessage.Versions.class).versions();
    return spend(answer.length)
        .thenCompose(paid -> table.keys().sharedBy(set, batch))
        .thenCompose(ours -> all.isOver() ? DONE : compare(ours, theirs));
  }

  private CompletableFuture<Void> compare(
      Collection<Stored> ours, List<RepairMessage.Version> theirs) {
    requireCurrent();
    if (all.onlyOffers || !set.contains(tools.environment.self())) {
      offerStrays(ours, theirs);
      return DONE;
    }
    List<RepairMessage.Version> newerThere = new ArrayList<>();
    List<Key> newerHere = new ArrayList<>();
    // Deleted since, perhaps, and written anew: not to be merged with what was there before.
    List<Key> replaced = new ArrayList<>();
    List<Key> forgotten = new ArrayList<>();
    Map<Key, Tag> listed = new LinkedHashMap<>();
    ours.forEach(its -> listed.put(its.key(), its.tag()));
    Map<Key, Tag> known = new LinkedHashMap<>();
    for (RepairMessage.Version version : theirs) {
      Key key = version.key();
      known.put(key, version.tag());
      Tag our = listed.getOrDefault(key, Tag.NONE);
      if (version.tag().compareTo(our) > 0) {
        if (isOldCopy && !our.isNone() && standing.serving() && our.time() <= standing.floor()) {
          replaced.add(key);
        }
        newerThere.add(version);
      }
    }
    for (Stored its : ours) {
      Key key = its.key();
      if (its.tag().compareTo(known.getOrDefault(key, Tag.NONE)) > 0) {
        if (isForgottenThere(its, known.containsKey(key))) {
          forgotten.add(key);
        } else {
          newerHere.add(key);
        }
      }
    }
    return remove(replaced, listed, table::drop)
        .thenCompose(v -> remove(forgotten, listed, this::forget))
        .thenRun(
            () -> {
              wanted.addAll(newerThere);
              offered.addAll(newerHere);
            });
  }

  /**
   * Drops a key that the peer seems to have purged. A tombstone stays if its key is moving to the
   * peer, because the peer may not have received it yet.
   */
  private long forget(Key key) {
    return isOldCopy || table.topology().isSource(all.peer, key.bytes()) ? table.forget(key) : 0;
  }

  /** Offers older versions too: the peer may merge them, and this node fetches nothing. */
  private void offerStrays(Collection<Stored> ours, List<RepairMessage.Version> theirs) {
    Map<Key, Tag> known = new LinkedHashMap<>();
    theirs.forEach(version -> known.put(version.key(), version.tag()));
    ours.stream()
        .filter(its -> !its.tag().equals(known.get(its.key())))
        .forEach(its -> offered.add(its.key()));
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

  /** Requests the next piece, without the cells that have come from another source meanwhile. */
  private CompletableFuture<Void> fetch() {
    return tools.arbiter.turn(set, this).thenCompose(turn -> nextWanted()).thenCompose(this::fetch);
  }

  private CompletableFuture<Map<Key, RepairMessage.Version>> nextWanted() {
    Map<Key, RepairMessage.Version> batch = new LinkedHashMap<>();
    int roomBytes = all.cells.pieceBytes();
    int keyBytes = 0;
    while (!wanted.isEmpty() && batch.size() < KEYS_PER_REQUEST && keyBytes < FETCH_BYTES) {
      roomBytes -= wanted.peek().bytes();
      if (roomBytes < 0 && !batch.isEmpty()) {
        break;
      }
      RepairMessage.Version version = wanted.poll();
      keyBytes += version.key().bytes().length;
      batch.put(version.key(), version);
    }
    return table
        .keys()
        .forEachFound(
            List.copyOf(batch.keySet()),
            key -> {
              if (batch.get(key).tag().equals(table.tagOf(key))) {
                batch.remove(key);
                lastSequence = Math.max(lastSequence, table.store().sequenceOf(key));
              }
            })
        .thenApply(found -> batch);
  }

  private CompletableFuture<Void> fetch(Map<Key, RepairMessage.Version> batch) {
    if (batch.isEmpty()) {
      return DONE;
    }
    byte[] question = encode(new RepairMessage.Fetch(scope, List.copyOf(batch.keySet())));
    int expectedBytes = batch.values().stream().mapToInt(RepairMessage.Version::bytes).sum();
    fetches++;
    then(
        ask(all.cells, question, expectedBytes)
            .thenCompose(
                answer ->
                    CompletableFuture.allOf(
                        store(batch, answer), spend(Math.max(0, answer.length - expectedBytes)))),
        done -> {
          fetches--;
          proceed();
        });
    return spend(question.length + expectedBytes);
  }

  private CompletableFuture<Void> store(Map<Key, RepairMessage.Version> batch, byte[] answer) {
    List<RepairMessage.Held> cells = decode(answer, RepairMessage.Cells.class).cells();
    received += cells.size();
    tools.arbiter.arrived(set, this, answer.length);
    cells.forEach(cell -> batch.remove(cell.key()));
    // The answer may have been full; what is not in an empty one has been forgotten there.
    if (cells.isEmpty()) {
      missing += batch.size();
    } else {
      batch.values().forEach(wanted::addFirst);
    }
    CompletableFuture<Long> taken = Arrivals.takeAll(tools.arrival, cells);
    all.cells.hold(answer.length, taken.thenCompose(tools.pending::durable));
    return taken.thenAccept(sequence -> lastSequence = Math.max(lastSequence, sequence));
  }

  private CompletableFuture<Void> push() {
    CompletableFuture<List<RepairMessage.Held>> read = new CompletableFuture<>();
    read(new ArrayList<>(), 0, read);
    return read.thenCompose(this::push);
  }

  /** Reads offered cells until they fill a piece. Damaged cells are left out. */
  private void read(
      List<RepairMessage.Held> batch, int size, CompletableFuture<List<RepairMessage.Held>> read) {
    if (offered.isEmpty() || size >= all.cells.pieceBytes() || batch.size() == KEYS_PER_REQUEST) {
      read.complete(batch);
      return;
    }
    Key key = offered.poll();
    reads
        .read(key, offered)
        .whenCompleteAsync(
            (cell, failure) -> {
              if (failure != null || cell.isEmpty()) {
                read(batch, size, read);
                return;
              }
              int valueBytes = cell.get().value().length;
              int more = KeyValueConverter.OVERHEAD_BYTES + key.bytes().length + valueBytes;
              if (more > tools.channel.maxPayloadBytes()) {
                tools.skippedValues.tell(
                    key, valueBytes + " bytes are more than a message carries");
                read(batch, size, read);
              } else if (size + more > tools.channel.maxPayloadBytes()) {
                offered.addFirst(key);
                read.complete(batch);
              } else {
                batch.add(new RepairMessage.Held(key, cell.get()));
                read(batch, size + more, read);
              }
            },
            tools.loop);
  }

  private CompletableFuture<Void> push(List<RepairMessage.Held> batch) {
    if (batch.isEmpty()) {
      return DONE;
    }
    byte[] question = encode(new RepairMessage.Push(scope, batch));
    long sentNanos = all.nowNanos();
    // Every release answers a question about no nodes at once.
    byte[] receipt = encode(new RepairMessage.Children(scope, 0, List.of()));
    sent += batch.size();
    pushes++;
    then(
        all.push(question, receipt),
        answer -> {
          decode(answer, RepairMessage.Taken.class);
          bytes += question.length + receipt.length + answer.length;
          pushes--;
          pushed(all.nowNanos() - sentNanos);
          proceed();
        });
    return spend(question.length);
  }

  /** Lists the offered keys again after a wait, since the peer may have received them meanwhile. */
  private void pushed(long nanos) {
    boolean wasHeld = held;
    held = nanos > HELD_NANOS + 4 * all.shortestNanos();
    if (wasHeld && !held) {
      offered.stream().map(key -> MerkleTree.leafOf(key.hash())).distinct().forEach(leaves::add);
      offered.clear();
      reads.clear();
    }
  }

  private <T extends RepairMessage> CompletableFuture<T> askInTurn(
      RepairMessage question, int answerBytes, Class<T> expected) {
    CompletableFuture<byte[]> answer = new CompletableFuture<>();
    byte[] payload = encode(question);
    all.summaries.inTurn(
        () -> {
          if (all.isOver()) {
            return DONE;
          }
          FutureCombinators.pipe(ask(all.summaries, payload, answerBytes), answer);
          return spend(payload.length + answerBytes);
        });
    return answer.thenApply(its -> decode(its, expected));
  }

  private CompletableFuture<byte[]> ask(BulkTransferPipeline pipeline, byte[] question, int answerBytes) {
    return pipeline
        .request(question, answerBytes)
        .thenApply(
            answer -> {
              bytes += question.length + answer.length;
              return answer;
            });
  }

  private static byte[] encode(RepairMessage question) {
    return RepairMessage.CODEC.encode(question);
  }

  private <T extends RepairMessage> T decode(byte[] answer, Class<T> expected) {
    requireCurrent();
    RepairMessage message = RepairMessage.CODEC.decode(answer);
    if (!expected.isInstance(message)) {
      throw new RefusedException("peer " + all.peer + " answered " + message);
    }
    return expected.cast(message);
  }

  private void requireCurrent() {
    if (table.topology().epoch() != scope.epoch()) {
      throw new RefusedException("the placement has changed since epoch " + scope.epoch());
    }
  }

  private CompletableFuture<Void> spend(int count) {
    CompletableFuture<Void> paid = new CompletableFuture<>();
    all.pace.spend(count, () -> paid.complete(null));
    return paid;
  }

  /** Continues with {@code next}. A failure of either step ends all exchanges with the peer. */
  private <T> void then(CompletableFuture<T> step, Consumer<T> next) {
    step.thenAccept(
            value -> {
              if (!all.isOver()) {
                next.accept(value);
              }
            })
        .whenComplete(
            (done, failure) -> {
              if (failure != null) {
                all.fail(FailureInspector.cause(failure));
              }
            });
  }
}
