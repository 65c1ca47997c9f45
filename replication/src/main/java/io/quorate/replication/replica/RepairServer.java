package io.quorate.replication.replica;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.calls.KeyValueConverter;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.merkle.MerkleTree;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** Answers a peer that compares itself with this replica. Runs on the table's event loop. */
final class RepairServer implements Handler {
  /** About how many bytes of cells one answer carries, unless one alone has more. */
  private static final int ANSWER_BYTES = 512 << 10;

  private final CellTable table;
  private final Arrival arrival;

  /** Given the sender of a question, the node that must be in the question's set. */
  private final UnaryOperator<NodeId> member;

  private final Supplier<RepairMessage.Standing> standing;
  private final Function<NodeId, CompletableFuture<Void>> firstContact;
  private final BiPredicate<NodeId, List<NodeId>> mayGive;
  private final Consumer<NodeId> onNewerTopology;
  private final EventLoop loop;
  private final SkippedValueReporter leftOut;
  private final RepairSourceArbiter intake;
  private final IntSupplier maxPayloadBytes;

  /** Knows the size of the cells in the last answer, so that the next reads all its cells at once. */
  private CellReadAhead lastReads;

  RepairServer(
      PendingWriteGuard pending,
      Arrival arrival,
      UnaryOperator<NodeId> member,
      Supplier<RepairMessage.Standing> standing,
      Function<NodeId, CompletableFuture<Void>> firstContact,
      BiPredicate<NodeId, List<NodeId>> mayGive,
      Consumer<NodeId> onNewerTopology,
      EventLoop loop,
      SkippedValueReporter leftOut,
      RepairSourceArbiter intake,
      IntSupplier maxPayloadBytes) {
    this.table = pending.table();
    this.lastReads = new CellReadAhead(pending::read);
    this.arrival = arrival;
    this.member = member;
    this.standing = standing;
    this.firstContact = firstContact;
    this.mayGive = mayGive;
    this.onNewerTopology = onNewerTopology;
    this.loop = loop;
    this.leftOut = leftOut;
    this.intake = intake;
    this.maxPayloadBytes = maxPayloadBytes;
  }

  @Override
  public void onRequest(Request request) {
    RepairMessage message;
    try {
      message = RepairMessage.CODEC.decode(request.payload());
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    if (!table.isSummarized()) {
      request.refuse(CellTable.NOT_SUMMARIZED);
    } else if (!(message instanceof RepairMessage.Ask ask)) {
      request.refuse("not a question");
    } else if (ask.scope().epoch() != table.topology().epoch()) {
      answer(request, new RepairMessage.Elsewhere(table.topology().epoch()));
      if (ask.scope().epoch() > table.topology().epoch()) {
        onNewerTopology.accept(request.from());
      }
    } else if (ask instanceof RepairMessage.Groups) {
      answer(request, new RepairMessage.Shared(standing.get(), groups(request.from())));
    } else if (!ask.scope().set().contains(member.apply(request.from()))) {
      request.refuse("the set does not contain " + member.apply(request.from()));
    } else {
      firstContact
          .apply(request.from())
          .whenComplete(
              (known, failure) -> {
                if (failure != null) {
                  request.refuse(String.valueOf(FailureInspector.cause(failure).getMessage()));
                } else if (ask instanceof RepairMessage.Root
                    || mayGive.test(request.from(), ask.scope().set())) {
                  serve(request, ask);
                } else {
                  request.refuse("the disk is an old copy that has not synced yet");
                }
              });
    }
  }

  private void serve(Request request, RepairMessage.Ask ask) {
    List<NodeId> set = ask.scope().set();
    MerkleTree tree = table.treeOf(set);
    if (ask instanceof RepairMessage.Root) {
      answer(request, new RepairMessage.Summary(standing.get(), tree.root()));
    } else if (ask instanceof RepairMessage.Children children) {
      children(request, tree, children);
    } else if (ask instanceof RepairMessage.Leaves leaves) {
      leaves(request, set, leaves.leaves(), leaves.withSizes());
    } else if (ask instanceof RepairMessage.Fetch fetch) {
      Answer answer = new Answer();
      fill(answer, fetch.keys(), 0)
          .whenComplete(
              (full, e) -> {
                lastReads = answer.reads.successor();
                answer(request, new RepairMessage.Cells(answer.cells));
              });
    } else if (ask instanceof RepairMessage.Push push) {
      intake.arrived(set, request.from(), request.payload().length);
      Arrivals.takeAll(arrival, push.cells())
          .thenCompose(sequence -> intake.turn(set, request.from()).thenApply(turn -> sequence))
          .whenComplete(
              (sequence, failure) -> {
                if (failure != null) {
                  request.fail(String.valueOf(FailureInspector.cause(failure).getMessage()));
                } else {
                  table
                      .store()
                      .whenDurable(sequence, () -> answer(request, new RepairMessage.Taken()));
                }
              });
    } else {
      throw new AssertionError("unhandled question " + ask);
    }
  }

  private void leaves(Request request, List<NodeId> set, List<Integer> leaves, boolean withSizes) {
    for (int leaf : leaves) {
      if (leaf >= MerkleTree.LEAVES) {
        request.refuse("leaf " + leaf);
        return;
      }
    }
    table
        .keys()
        .sharedBy(set, leaves)
        .whenComplete(
            (listed, failure) -> {
              if (failure == null) {
                answer(
                    request,
                    new RepairMessage.Versions(
                        listed.stream()
                            .map(
                                its -> new RepairMessage.Version(its.key(), its.tag(), its.bytes()))
                            .toList(),
                        withSizes));
              } else {
                request.fail(String.valueOf(FailureInspector.cause(failure).getMessage()));
              }
            });
  }

  private List<RepairMessage.Group> groups(NodeId with) {
    long meanBytes = table.store().liveBytes() / Math.max(1, table.store().size());
    List<RepairMessage.Group> groups = new ArrayList<>();
    table
        .sharedWith(with)
        .forEach(
            (set, tree) ->
                groups.add(new RepairMessage.Group(set, tree.size(), tree.size() * meanBytes)));
    return groups;
  }

  private void children(Request request, MerkleTree tree, RepairMessage.Children children) {
    if (children.level() >= MerkleTree.DEPTH) {
      request.refuse("level " + children.level());
      return;
    }
    long[] hashes = new long[children.nodes().size() * MerkleTree.FAN_OUT];
    int at = 0;
    for (int node : children.nodes()) {
      if (node >= 1 << 4 * children.level()) {
        request.refuse("node " + node);
        return;
      }
      System.arraycopy(tree.children(children.level(), node), 0, hashes, at, MerkleTree.FAN_OUT);
      at += MerkleTree.FAN_OUT;
    }
    answer(request, new RepairMessage.Hashes(hashes));
  }

  /** Cells for a peer, as many as one message carries. */
  private final class Answer {
    final List<RepairMessage.Held> cells = new ArrayList<>();
    final CellReadAhead reads = lastReads.successor();
    private int bytes;

    /** Adds a cell; false if that has to wait for the next answer. */
    boolean add(Key key, Optional<Cell> cell) {
      if (cell.isEmpty()) {
        return true;
      }
      int more = KeyValueConverter.OVERHEAD_BYTES + key.bytes().length + cell.get().value().length;
      if (more > maxPayloadBytes.getAsInt()) {
        leftOut.tell(key, cell.get().value().length + " bytes are more than a message carries");
        return true;
      }
      if (bytes > 0 && bytes + more > Math.min(ANSWER_BYTES, maxPayloadBytes.getAsInt())) {
        return false;
      }
      bytes += more;
      cells.add(new RepairMessage.Held(key, cell.get()));
      return true;
    }
  }

  /** Reads cells in order until the answer is full; what is damaged is left out. */
  private CompletableFuture<Void> fill(Answer answer, List<Key> keys, int from) {
    for (int i = from; i < keys.size(); i++) {
      Key key = keys.get(i);
      CompletableFuture<Optional<Cell>> cell =
          answer.reads.read(key, keys.subList(i + 1, keys.size()));
      if (!cell.isDone()) {
        int next = i + 1;
        return cell.handleAsync((value, e) -> value == null ? Optional.<Cell>empty() : value, loop)
            .thenCompose(
                value ->
                    answer.add(key, value)
                        ? fill(answer, keys, next)
                        : CompletableFuture.completedFuture(null));
      }
      if (!cell.isCompletedExceptionally() && !answer.add(key, cell.join())) {
        break;
      }
    }
    return CompletableFuture.completedFuture(null);
  }

  private void answer(Request request, RepairMessage message) {
    byte[] payload = RepairMessage.CODEC.encode(message);
    if (payload.length > maxPayloadBytes.getAsInt()) {
      request.refuse("the answer has " + payload.length + " bytes: ask for less");
    } else {
      request.respond(payload);
    }
  }
}
