package io.quorate.replication.quorum.node;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.RequestKind;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.Traffic;
import io.quorate.core.remote.WireFormat;
import io.quorate.replication.calls.BulkOperationPacer;
import io.quorate.replication.calls.BulkOperationRunner;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.merkle.MerkleTree;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.core.KeyRangeAnswerSet;
import io.quorate.replication.quorum.core.Operation;
import io.quorate.replication.quorum.core.QuorumSizes;
import io.quorate.replication.replica.CellTable;
import io.quorate.replication.replica.ReplicaPageReader;
import io.quorate.replication.scan.KeyPageSource;
import io.quorate.replication.scan.KeyScanPage;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Reads the keys of all nodes in merged pages. Every node is asked for its versions. Once the
 * answers include every read quorum, no acknowledged write can be missing. Values are read like any
 * read at {@code QUORUM}. A complete scan also finds weaker writes: it waits for all nodes that
 * answer, and gets the values that a quorum lacks from their holders. Owned by the event loop.
 *
 * <pre>
 * 1 byte    version, 1
 * question: epoch (varint), first leaf (varint), the leaf behind the last one (varint); older
 *           nodes neither send nor read the latter
 * answer:   the leaf after the last one listed (varint), count, then of each key (block) and its
 *           cell, without the value
 *
 * 1 byte    2
 * question: key (block)
 * answer:   its cell
 * </pre>
 */
final class QuorumPageReader implements AutoCloseable {
  private static final String SERVICE = "quorum-scan";
  private static final int VERSION = 1;
  private static final int ONE_VALUE = 2;
  private static final RequestKind LISTS = kind("list", Traffic.BULK);
  private static final RequestKind PINGS = kind("ping", Traffic.CONTROL);
  private static final RequestKind VALUES = kind("value", Traffic.FOREGROUND);

  /** The format of an answer depends on its request, so the callers decode it. */
  private static final Protocol<Query, byte[]> PROTOCOL =
      new Protocol<>(new WireFormat<>(Query::encode, Query::decode), WireFormat.BYTES, Query::kind);

  /** A page is refused once its requests have failed for so long, unless a node is only slow. */
  private static final long TIMEOUT_NANOS = 10_000_000_000L;

  private static final long RETRY_NANOS = 200_000_000;

  /** About how many keys and versions all nodes together report at once. */
  private static final int KEYS_PER_ROUND = 20_000;

  private static final long READ_NANOS = 10_000_000_000L;

  /** Operations with this timeout must succeed behind the values that a scan has requested. */
  private static final long BYSTANDER_NANOS = 1_000_000_000;

  private static final int GUESSED_BYTES = 128 << 10;

  private final Environment environment;
  private final int maxOperations;
  private final EventLoop loop;
  private final Clock clock;
  private final NodeId self;
  private final QuorumNode node;
  private final CellTable table;
  private final ReplicaPageReader own;
  private final QuorumSizes sizes;
  private final PeerService<Query, byte[]> peers;

  /** Asks for the value of {@code key}, or without one for the keys of a range of leaves. */
  private record Query(Optional<Key> key, long epoch, int from, int to) {
    RequestKind kind() {
      return key.isPresent() ? VALUES : from == MerkleTree.LEAVES ? PINGS : LISTS;
    }

    byte[] encode() {
      ByteWriter out = new ByteWriter();
      key.ifPresentOrElse(
          its -> out.int8(ONE_VALUE).block(its.bytes()),
          () -> out.int8(VERSION).varint(epoch).varint(from).varint(to));
      return out.toByteArray();
    }

    static Query decode(byte[] payload) {
      ByteReader in = new ByteReader(payload);
      if (payload.length > 0 && payload[0] == ONE_VALUE) {
        in.uint8();
        return new Query(Optional.of(new Key(in.block())), 0, 0, 0);
      }
      in.expectVersion(VERSION, "page");
      return new Query(
          Optional.empty(),
          in.varint(),
          in.varint(MerkleTree.LEAVES, "leaf"),
          in.remaining() > 0 ? in.varint(MerkleTree.LEAVES, "end") : MerkleTree.LEAVES);
    }
  }

  QuorumPageReader(
      Environment environment,
      EventLoop loop,
      StoreName name,
      QuorumNode node,
      CellTable table,
      QuorumOptions options) {
    this.environment = environment;
    this.maxOperations = options.limits().maxOperations();
    this.loop = loop;
    this.clock = environment.clock();
    this.self = environment.self();
    this.node = node;
    this.table = table;
    this.own = new ReplicaPageReader(table, loop);
    this.sizes = QuorumSizes.of(options);
    this.peers =
        name.open(
            environment,
            SERVICE,
            loop,
            PROTOCOL,
            (from, query) -> Responder.refusingOnFailure(() -> answer(query)));
  }

  private static RequestKind kind(String name, Traffic traffic) {
    return new RequestKind(name, traffic, Duration.ofSeconds(2))
        .withMaxTimeout(Duration.ofSeconds(30));
  }

  private CompletableFuture<byte[]> answer(Query query) {
    if (query.key.isEmpty()) {
      return tell(query.epoch, query.from, query.to).thenApply(QuorumPageReader::encode);
    }
    return table
        .read(query.key.get())
        .thenApply(held -> {
          ByteWriter out = new ByteWriter();
          held.orElseThrow(() -> new RefusedException("the key is gone")).write(out);
          return out.toByteArray();
        });
  }

  private CompletableFuture<Cell> valueOn(NodeId holder, Key key) {
    return peers
        .ask(holder, new Query(Optional.of(key), 0, 0, 0), Duration.ofNanos(READ_NANOS))
        .thenApply(Result::orThrow)
        .thenApply(answer -> Cell.read(new ByteReader(answer), answer.length));
  }

  /** The keys of this node, if other nodes may rely on them. */
  private CompletableFuture<KeyScanPage> tell(long epoch, int from, int to) {
    if (epoch != table.topology().epoch()) {
      return refused("the placement is of epoch " + table.topology().epoch());
    }
    return node.repair().answersForAll() ? own.keys(from, to) : refused("it has not caught up");
  }

  private static <T> CompletableFuture<T> refused(String reason) {
    return CompletableFuture.failedFuture(new RefusedException(reason));
  }

  private CompletableFuture<Result<KeyScanPage>> ask(NodeId peer, long epoch, int from, int to) {
    return peers
        .ask(peer, new Query(Optional.empty(), epoch, from, to))
        .thenApply(result -> result.map(QuorumPageReader::read));
  }

  /**
   * Sends an empty request to {@code peer}; fails on the loop with the reason if the peer cannot
   * answer.
   */
  CompletableFuture<KeyScanPage> ping(NodeId peer) {
    return ask(peer, table.topology().epoch(), MerkleTree.LEAVES, MerkleTree.LEAVES)
        .thenApply(Result::orThrow);
  }

  private static byte[] encode(KeyScanPage page) {
    ByteWriter out = new ByteWriter().int8(VERSION).varint(page.nextLeaf());
    out.varint(page.found().size());
    page.found().forEach(its -> its.cell().write(out.block(its.key().bytes())));
    return out.toByteArray();
  }

  private static KeyScanPage read(byte[] answer) {
    ByteReader in = new ByteReader(answer);
    in.expectVersion(VERSION, "page");
    KeyScanPage page =
        new KeyScanPage(
            new ArrayList<>(), new TreeMap<>(), in.varint(MerkleTree.LEAVES, "next leaf"));
    for (int i = in.count(20, "keys"); i > 0; i--) {
      page.found().add(new KeyScanPage.Found(new Key(in.block()), Cell.read(in, 0)));
    }
    return page;
  }

  /**
   * The pages of one scan; if {@code complete}, with the writes that only a minority has.
   *
   * @param unread receives each node whose keys or values a page lacks, possibly more than once
   */
  KeyPageSource pages(boolean complete, Consumer<NodeId> unread) {
    return new ScanPages(complete ? node.topology().state().nodes() : List.of(), unread);
  }

  /** Divides the keys of all nodes into pages with few values. */
  private final class ScanPages implements KeyPageSource {
    /** Keys that the nodes have listed, and whose values are not read yet. */
    private final Deque<KeyRangeAnswerSet.Newest> listed = new ArrayDeque<>();

    /** Keys whose values this node cannot supply. */
    private final Deque<KeyRangeAnswerSet.Newest> remote = new ArrayDeque<>();

    /** The leaf behind these keys. */
    private int restEnd;

    private final BulkOperationPacer diskPace =
        new BulkOperationPacer(environment, maxOperations, READ_NANOS, () -> 0);

    /** Separate, because quick local reads say nothing about the room on the links. */
    private final BulkOperationPacer linkPace =
        new BulkOperationPacer(environment, maxOperations, BYSTANDER_NANOS, node::bulkDelayNanos);

    private long pageBytes;

    /** The values from other nodes. A first guess keeps a few small ones from causing a flood. */
    private long fetchedValues = 1;

    private long fetchedBytes = GUESSED_BYTES;

    /**
     * The nodes to wait for even beyond a quorum. Empty unless the scan is complete. Another node
     * is left out from its first failure until its next answer.
     */
    private final Set<NodeId> awaited;

    private final Consumer<NodeId> unread;

    ScanPages(Collection<NodeId> awaited, Consumer<NodeId> unread) {
      this.awaited = new TreeSet<>(awaited);
      this.unread = unread;
    }

    @Override
    public CompletableFuture<KeyScanPage> page(int from, boolean withValues) {
      if (hasMoreKeys()) {
        return read(from);
      }
      CompletableFuture<KeyRangeAnswerSet> answered = new CompletableFuture<>();
      ask(from, clock.monotonicNanos() + TIMEOUT_NANOS, awaited, answered);
      return answered.thenCompose(answers -> {
        answers.unheard().forEach(unread);
        if (withValues) {
          List<KeyRangeAnswerSet.Newest> keys = new ArrayList<>();
          answers.newest().forEach(keys::add);
          // Similar keys have similar sizes. In this order, the mean predicts the next values.
          keys.sort(Comparator.comparingLong(its -> its.key().hash()));
          listed.addAll(keys);
          restEnd = answers.nextLeaf();
          return read(from);
        }
        KeyScanPage page = new KeyScanPage(new ArrayList<>(), new TreeMap<>(), answers.nextLeaf());
        answers
            .newest()
            .forEach(its -> page.found().add(new KeyScanPage.Found(its.key(), its.cell())));
        return CompletableFuture.completedFuture(page);
      });
    }

    private boolean hasMoreKeys() {
      return !listed.isEmpty() || !remote.isEmpty();
    }

    /** Reads the next values; the scan continues at {@code from} if there are more. */
    private CompletableFuture<KeyScanPage> read(int from) {
      List<KeyScanPage.Found> found = new ArrayList<>();
      TreeMap<Key, String> unreadable = new TreeMap<>();
      pageBytes = 0;
      return drain(listed, diskPace, its -> readHere(its, found))
          .thenCompose(done -> drain(remote, linkPace, its -> fetch(its, found, unreadable)))
          .thenApply(done -> new KeyScanPage(found, unreadable, hasMoreKeys() ? from : restEnd));
    }

    /** Reads keys until the page is full, since a page is in memory as a whole. */
    private CompletableFuture<Void> drain(
        Deque<KeyRangeAnswerSet.Newest> keys,
        BulkOperationPacer pace,
        Function<KeyRangeAnswerSet.Newest, CompletableFuture<?>> read) {
      Iterator<KeyRangeAnswerSet.Newest> next =
          Stream.generate(() -> pageBytes < pace.batchBytes() && !keys.isEmpty())
              .takeWhile(more -> more)
              .map(more -> keys.remove())
              .iterator();
      return BulkOperationRunner.each(next, pace, read);
    }

    private CompletableFuture<?> readHere(
        KeyRangeAnswerSet.Newest its, List<KeyScanPage.Found> found) {
      return diskPace.read(size ->
          localValue(its)
              .thenAccept(held ->
                  held.ifPresentOrElse(
                      cell -> size.accept(add(its.key(), cell, found)), () -> remote.add(its))));
    }

    private CompletableFuture<?> fetch(
        KeyRangeAnswerSet.Newest its, List<KeyScanPage.Found> found, Map<Key, String> unreadable) {
      Key key = its.key();
      return linkPace
          .write(
              (int) (fetchedBytes / fetchedValues),
              () ->
                  readRemote(its)
                      .thenAccept(cell -> {
                        fetchedValues++;
                        fetchedBytes += add(key, cell, found);
                      }))
          .exceptionally(failure -> {
            unreadable.put(key, FailureInspector.cause(failure).getMessage());
            return null;
          });
    }

    private CompletableFuture<Cell> readRemote(KeyRangeAnswerSet.Newest its) {
      if (its.isAgreed()) {
        return readAnew(its.key());
      } else if (!awaited.contains(its.holder())) {
        return readWithoutHolder(its);
      }
      // The holder may have stopped.
      return valueOn(its.holder(), its.key())
          .exceptionallyCompose(failure -> readWithoutHolder(its));
    }

    private CompletableFuture<Cell> readWithoutHolder(KeyRangeAnswerSet.Newest its) {
      unread.accept(its.holder());
      return readAnew(its.key());
    }

    /** Adds a cell to the page, and returns the size of its value. */
    private int add(Key key, Cell cell, List<KeyScanPage.Found> found) {
      pageBytes += cell.value().length;
      found.add(new KeyScanPage.Found(key, cell));
      return cell.value().length;
    }
  }

  /** Asks all nodes for their keys from leaf {@code from} on. */
  private void ask(
      int from, long endNanos, Set<NodeId> awaited, CompletableFuture<KeyRangeAnswerSet> result) {
    PlacementState state = node.topology().state();
    KeyRangeAnswerSet answers = new KeyRangeAnswerSet(state, sizes);
    Set<NodeId> left = new TreeSet<>(state.nodes());
    boolean[] slow = {false};
    // Keys are spread evenly, so other nodes have about as many in this range.
    int to = table.rangeEnd(from, Math.max(1, KEYS_PER_ROUND / left.size()));
    for (NodeId peer : state.nodes()) {
      FutureCombinators.onSuccess(
          ask(peer, state.epoch(), from, to),
          result,
          listed -> {
            left.remove(peer);
            if (listed.answer().isPresent() && !awaited.isEmpty()) {
              awaited.add(peer);
            } else if (!peer.equals(self)) {
              awaited.remove(peer);
            }
            if (answers.isUsed()) {
              return;
            }
            if (listed instanceof Result.Unanswered<KeyScanPage> unanswered) {
              answers.add(peer, unanswered.failure().getMessage());
            } else {
              answers.add(peer, listed.orThrow());
            }
            slow[0] |= listed.mayBeSlow();
            if (answers.suffice() && Collections.disjoint(left, awaited)) {
              answers.use();
              result.complete(answers);
            } else if (left.isEmpty() && !slow[0] && clock.monotonicNanos() - endNanos >= 0) {
              result.completeExceptionally(
                  new RefusedException("too few nodes list their keys: " + answers.problems()));
            } else if (left.isEmpty()) {
              loop.schedule(RETRY_NANOS, () -> ask(from, endNanos, awaited, result));
            }
          });
    }
  }

  /** Reads from this node's disk; empty unless a quorum and this node have the same version. */
  private CompletableFuture<Optional<Cell>> localValue(KeyRangeAnswerSet.Newest its) {
    if (its.cell().isTombstone() || !its.isAgreed()) {
      return CompletableFuture.completedFuture(Optional.of(its.cell()).filter(Cell::isTombstone));
    }
    return own.value(its.key())
        .exceptionally(unreadable -> Optional.empty())
        .thenApply(held -> held.filter(cell -> cell.tag().equals(its.cell().tag())));
  }

  private CompletableFuture<Cell> readAnew(Key key) {
    return node.submit(Operation.Kind.GET, key, Consistency.QUORUM, null, 0, READ_NANOS, true)
        .thenApply(QuorumOutcomeConverter::cellOf);
  }

  @Override
  public void close() {
    peers.close();
  }
}
