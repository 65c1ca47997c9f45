package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.transport.Request;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.codec.FloatVectorKernels;
import io.quorate.replication.training.codec.HalfCodec;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.ParameterSegmentLayout;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.ShardComputer;
import io.quorate.replication.training.core.TrainingMessage;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A worker's part in the reduction among workers. It serves its held results, adds segments for the
 * master, and relays segments of the parameters. All data is named by term and step, and requests
 * only read, so they may be repeated or sent to another member. Owned by the event loop.
 */
final class AllReducePeerService {
  private final TrainingOptions options;
  private final int parameters;
  private final MasterLink link;
  private final TrainingRequestSender sender;
  private final HeldResultStore held;

  AllReducePeerService(MasterLink link, HeldResultStore held, int parameters) {
    this.options = link.options();
    this.parameters = parameters;
    this.link = link;
    this.sender = link.sender();
    this.held = held;
  }

  void serve(Request request) {
    CompletableFuture<byte[]> answer;
    try {
      answer = answer(TrainingMessage.decode(request.payload()));
    } catch (MalformedException | RefusedException e) {
      answer = CompletableFuture.failedFuture(e);
    }
    answer.whenComplete(
        (bytes, failure) -> {
          if (failure == null) {
            request.respondAndRecycle(bytes);
          } else {
            request.refuse(FailureInspector.text(FailureInspector.cause(failure)));
          }
        });
  }

  private CompletableFuture<byte[]> answer(TrainingMessage message) {
    if (!(message instanceof PeerMessage peer) || peer.term() != link.term()) {
      throw new RefusedException(
          "node " + sender.self() + " is not the master, and works in term " + link.term());
    } else if (peer instanceof PeerMessage.Sum sum && sum.holders().size() == options.shards()) {
      require(sum.segment());
      return link.roster(sum.roster()).thenCompose(roster -> sum(sum, roster));
    } else if (peer instanceof PeerMessage.Contribution part) {
      require(part.segment());
      return CompletableFuture.completedFuture(
          TrainingMessage.Floats.encode(contribution(part), sender.channel()::array));
    } else if (peer instanceof PeerMessage.Relay relay) {
      require(relay.segment());
      return relay(relay);
    }
    throw new RefusedException("a worker does not take this message");
  }

  private void require(PeerMessage.Segment segment) {
    if (segment.from() % ParameterSegmentLayout.BLOCK != 0
        || segment.count()
            > Math.min(ParameterSegmentLayout.MAX_LENGTH, parameters - segment.from())) {
      throw new RefusedException("the model has no " + segment);
    }
  }

  private ByteArraySlice contribution(PeerMessage.Contribution wanted) {
    PeerMessage.Segment segment = wanted.segment();
    Optional<ShardComputer.Computed> result =
        held.find(wanted.term(), segment.step(), wanted.shard());
    if (result.isEmpty()) {
      throw new RefusedException(
          "worker "
              + sender.self()
              + " does not hold shard "
              + wanted.shard()
              + " of step "
              + segment.step());
    }
    ByteArraySlice bytes = result.get().bytes();
    ByteArraySlice all =
        new ByteArraySlice(bytes.array(), Integer.BYTES, bytes.length() - Integer.BYTES);
    if (options.codec() instanceof HalfCodec) {
      ByteWriter out = new ByteWriter();
      HalfCodec.cut(all.reader(), parameters, segment.from(), segment.count(), out);
      return new ByteArraySlice(out.array(), 0, out.size());
    }
    return new ByteArraySlice(
        all.array(), all.from() + Float.BYTES * segment.from(), Float.BYTES * segment.count());
  }

  private CompletableFuture<byte[]> sum(PeerMessage.Sum sum, PeerMessage.Roster roster) {
    List<CompletableFuture<ByteArraySlice>> parts = new ArrayList<>();
    for (int shard = 0; shard < options.shards(); shard++) {
      NodeId holder = roster.members().get(sum.holders().get(shard)).id();
      PeerMessage.Contribution wanted =
          new PeerMessage.Contribution(sum.term(), sum.segment(), shard);
      parts.add(
          holder.equals(sender.self())
              ? CompletableFuture.completedFuture(contribution(wanted))
              : sender.askPatiently(holder, wanted).thenApply(TrainingRequestSender::content));
    }
    return FutureCombinators.all(parts).thenApply(all -> add(parts, sum.segment().count()));
  }

  /** Adds in the order of shards, as the master would, so that the sum has the same bits. */
  private byte[] add(List<CompletableFuture<ByteArraySlice>> parts, int count) {
    float[] sum = new float[count];
    for (CompletableFuture<ByteArraySlice> part : parts) {
      options.codec().decodeAdd(part.join().reader(), sum);
    }
    if (!FloatVectorKernels.isFinite(sum)) {
      throw new RefusedException("the sum of the gradients has NaN or infinity");
    }
    return TrainingMessage.Floats.encode(
        sum, 0, count, ByteOrder.BIG_ENDIAN, sender.channel()::array);
  }

  private CompletableFuture<byte[]> relay(PeerMessage.Relay relay) {
    PeerMessage.Segment segment = relay.segment();
    if (link.hasModelAfter(segment.step())) {
      throw new RefusedException("step " + segment.step() + " is over");
    }
    SharedModel model = link.model(segment.step(), relay.roster(), Optional.empty());
    return model
        .segment(relay.roster(), segment.from())
        .orElseGet(
            () -> CompletableFuture.failedFuture(new RefusedException("the roster has changed")))
        .thenApply(
            arrived ->
                TrainingMessage.Floats.encode(
                    model.values(),
                    segment.from(),
                    segment.count(),
                    ByteOrder.BIG_ENDIAN,
                    sender.channel()::array))
        .whenComplete((bytes, failure) -> model.release());
  }
}
