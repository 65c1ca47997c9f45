package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.remote.SegmentWindow;
import io.quorate.core.transport.Request;
import io.quorate.replication.training.codec.BFloat16Codec;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.ShardSumTree;
import io.quorate.replication.training.core.ShardSumTree.Subtree;
import io.quorate.replication.training.core.TrainingMessage;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * One node's part in the all-reduce of a round. A member sends each segment of its sums to the
 * segment's owner, which completes the tree and answers with the total. The master asks without
 * sums of its own. A wave is one segment of each owner. All nodes send the waves in the same order,
 * so none waits for ever. Owned by the event loop.
 */
final class SumExchange {
  /** The waves that are always in flight: on the way to the owners, there, and on the way back. */
  static final int MIN_WAVES = 3;

  private record Asked(Request request, PeerMessage.Exchange message) {}

  private final TrainingRequestSender sender;
  private final ShardSumTree tree;
  private final CompletableFuture<float[]> done = new CompletableFuture<>();

  /** The requests for segments without a total, which may come before the roster. */
  private final Map<Integer, Map<NodeId, Asked>> waiting = new TreeMap<>();

  private final BitSet summed = new BitSet();
  private final List<float[]> room = new ArrayList<>();

  /** Null before {@link #begin}. */
  private PeerMessage.Roster roster;

  private Map<Subtree, float[]> parts;
  private float[] total;
  private boolean wantsTotal;
  private int segments;
  private int nextSegment;
  private int flyingWaves;

  SumExchange(TrainingRequestSender sender, ShardSumTree tree) {
    this.sender = sender;
    this.tree = tree;
  }

  /** Completes with the total, or fails after {@link #stop}. */
  CompletableFuture<float[]> done() {
    return done;
  }

  /**
   * Begins to fill {@code total}, which may be the array of one of the {@code parts}.
   *
   * @param wantsTotal false to fill only this node's own segments, which halves its traffic
   */
  void begin(
      PeerMessage.Roster roster, Map<Subtree, float[]> parts, float[] total, boolean wantsTotal) {
    this.wantsTotal = wantsTotal;
    this.roster = roster;
    this.parts = parts;
    this.total = total;
    this.segments = (total.length - 1) / roster.length() + 1;
    if (parts.isEmpty() || roster.members().size() > 1) {
      send();
    }
    IntStream.range(0, segments).filter(this::owns).forEach(this::answerIfReady);
  }

  /** Ends all access to the arrays. Every round ends so, and a finished one needs no exception. */
  void stop(String reason) {
    if (!done.isDone()) {
      done.completeExceptionally(new RefusedException(reason));
    }
    waiting.values().forEach(all -> all.values().forEach(asked -> asked.request.refuse(reason)));
    waiting.clear();
  }

  private void fail(Throwable reason) {
    done.completeExceptionally(reason);
    stop(FailureInspector.text(FailureInspector.cause(reason)));
  }

  private NodeId owner(int segment) {
    return roster.members().get(segment % roster.members().size()).id();
  }

  private boolean owns(int segment) {
    return !parts.isEmpty() && owner(segment).equals(sender.self());
  }

  private int count(int segment) {
    return Math.min(roster.length(), total.length - segment * roster.length());
  }

  private void send() {
    int owners = roster.members().size();
    int waveBytes = tree.entryBytes() * roster.length() * owners * Math.max(1, parts.size());
    SegmentWindow window = sender.window();
    while (!done.isDone() && nextSegment < segments && window.admits(flyingWaves, waveBytes)) {
      int first = nextSegment;
      nextSegment = Math.min(segments, first + owners);
      flyingWaves++;
      CongestionWindow.Piece wave = window.sent(waveBytes);
      // Members begin with different owners, so that they do not all crowd the same link.
      int shift = Math.floorMod(sender.self().value().hashCode(), owners);
      CompletableFuture<?> answers =
          FutureCombinators.all(
              IntStream.range(0, owners)
                  .map(i -> first + (i + shift) % owners)
                  .filter(segment -> segment < segments && !owns(segment))
                  .mapToObj(this::ask)
                  .toList());
      // The requests to a frozen owner must not occupy the node's budget until they time out.
      done.whenComplete(
          (sum, failure) -> Optional.ofNullable(failure).ifPresent(answers::completeExceptionally));
      answers.whenComplete((answered, failure) -> {
        window.ended(wave, failure == null);
        flyingWaves--;
        send();
      });
    }
  }

  private CompletableFuture<Void> ask(int segment) {
    int bytes = tree.entryBytes() * count(segment) * parts.size();
    ByteArraySlice length = new ByteArraySlice(new byte[0], 0, bytes);
    ByteWriter head =
        new PeerMessage.Exchange(
                roster.round(), segment, wantsTotal, List.copyOf(parts.keySet()), length)
            .writeHead(new ByteWriter().int8(TrainingMessage.VERSION));
    byte[] message = encode(head, parts.values(), segment);
    return sender
        .askPatiently(owner(segment), message)
        .thenAccept(answer -> {
          if (wantsTotal && !done.isDone()) {
            int count = count(segment);
            ByteArraySlice floats =
                TrainingRequestSender.content(answer, tree.entryBytes() * count);
            read(floats.array(), floats.from(), total, segment * roster.length(), count);
            sender.channel().recycle(floats.array());
          }
          arrived(segment);
          sender.channel().recycle(message);
        })
        .whenComplete((read, failure) -> Optional.ofNullable(failure).ifPresent(this::fail));
  }

  void serve(Request request, PeerMessage.Exchange message) {
    if (done.isCompletedExceptionally()) {
      request.refuse("the exchange has failed on " + sender.self());
      return;
    }
    waiting
        .computeIfAbsent(message.segment(), none -> new TreeMap<>())
        .put(request.from(), new Asked(request, message));
    if (roster != null && message.segment() >= 0 && message.segment() < segments) {
      answerIfReady(message.segment());
    }
  }

  private void answerIfReady(int segment) {
    Collection<Asked> all = waiting.getOrDefault(segment, Map.of()).values();
    long senders = all.stream().filter(asked -> !asked.message.subtrees().isEmpty()).count();
    if (!done.isDone() && !summed.get(segment) && senders == roster.members().size() - 1) {
      try {
        add(segment, all);
      } catch (IllegalArgumentException e) {
        fail(e);
      }
    }
    if (summed.get(segment) && waiting.containsKey(segment)) {
      for (Asked asked : waiting.remove(segment).values()) {
        List<float[]> sums = asked.message.wantsTotal() ? List.of(total) : List.of();
        int bytes = tree.entryBytes() * count(segment) * sums.size();
        asked.request.respondAndRecycle(encode(TrainingMessage.Floats.head(bytes), sums, segment));
        sender.channel().recycle(asked.request.payload());
      }
    }
  }

  private void add(int segment, Collection<Asked> all) {
    int from = segment * roster.length();
    int count = count(segment);
    Map<Subtree, Consumer<float[]>> sources = new LinkedHashMap<>();
    parts.forEach(
        (node, own) -> sources.put(node, to -> System.arraycopy(own, from, to, 0, count)));
    for (Asked asked : all) {
      List<Subtree> nodes = asked.message.subtrees();
      ByteArraySlice floats = asked.message.floats();
      int bytes = tree.entryBytes() * count;
      ArgumentBounds.requireRange(
          "bytes", floats.length(), bytes * nodes.size(), bytes * nodes.size());
      for (int i = 0; i < nodes.size(); i++) {
        int at = floats.from() + bytes * i;
        sources.put(nodes.get(i), to -> read(floats.array(), at, to, 0, count));
      }
    }
    System.arraycopy(tree.sum(sources, room, count), 0, total, from, count);
    arrived(segment);
  }

  private void arrived(int segment) {
    summed.set(segment);
    if (summed.nextClearBit(0) == segments) {
      done.complete(total);
    }
  }

  /** A message of {@code head} and one segment of each of {@code vectors}. */
  private byte[] encode(ByteWriter head, Collection<float[]> vectors, int segment) {
    int from = segment * roster.length();
    int bytes = tree.entryBytes() * count(segment);
    byte[] message = sender.channel().array(head.size() + bytes * vectors.size());
    System.arraycopy(head.array(), 0, message, 0, head.size());
    int at = head.size();
    for (float[] vector : vectors) {
      if (tree.rounded()) {
        BFloat16Codec.write(vector, from, count(segment), message, at);
      } else {
        new ByteArraySlice(message, at, bytes).fromFloats(vector, from, ByteOrder.LITTLE_ENDIAN);
      }
      at += bytes;
    }
    return message;
  }

  private void read(byte[] bytes, int at, float[] vector, int from, int count) {
    if (tree.rounded()) {
      for (int i = 0; i < count; i++) {
        vector[from + i] = BFloat16Codec.read(bytes, at + Short.BYTES * i);
      }
    } else {
      new ByteArraySlice(bytes, at, Float.BYTES * count)
          .toFloats(vector, from, ByteOrder.LITTLE_ENDIAN);
    }
  }
}
