package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.ForwardedBatchCodec;
import io.quorate.consensus.raft.client.MemberRequest;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.Refusal;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Forwards requests of this node, and of nodes outside the group, to the leader, and accepts those
 * of others while this node leads. Owned by the group's loop.
 */
final class RequestForwarder<C, R> {
  private final GroupState<C, R> state;
  private final ProposalPipeline<C, R> proposals;
  private final PendingAdminCalls calls;
  private final UnavailabilityDiagnosis diagnosis;
  private final RaftNodeResources node;
  private final LocalGroupConfig<C, R> group;
  private final RaftOptions options;
  private final SessionOrderGate order = new SessionOrderGate();

  RequestForwarder(
      GroupState<C, R> state,
      ProposalPipeline<C, R> proposals,
      PendingAdminCalls calls,
      UnavailabilityDiagnosis diagnosis) {
    this.state = state;
    this.proposals = proposals;
    this.calls = calls;
    this.diagnosis = diagnosis;
    this.node = state.node();
    this.group = state.group();
    this.options = node.options();
  }

  Scope scope() {
    return state.scope();
  }

  /** Passes the commands of this node to {@code leader}, which may be this node. */
  void send(
      NodeId leader,
      List<Proposal> batch,
      List<? extends ProposalCallback<R>> completions,
      Duration timeout) {
    if (leader.equals(state.self())) {
      proposals.propose(batch, completions);
      return;
    }
    ByteWriter wire = new ByteWriter();
    wire.int64(group.id());
    ForwardedBatchCodec.writeBatch(wire, batch);
    node.endpoint()
        .request(leader, wire.toByteArray(), timeout)
        .whenComplete((answer, error) -> {
          if (error != null) {
            OperationException cause = ClientService.operationFailure(error);
            completions.forEach(completion -> completion.failed(cause));
          } else if (group.isOwn()) {
            ForwardedBatchCodec.tell(answer, group.results(), batch, completions);
          } else {
            // Users' codecs run outside the loops, so that they delay no other work.
            node.environment()
                .callbackExecutor()
                .execute(
                    () -> ForwardedBatchCodec.tell(answer, group.results(), batch, completions));
          }
        });
  }

  /** Handles commands from another node. */
  void requested(Request request, ByteReader in) {
    if (!state.leads()) {
      request.refuse("not the leader");
      return;
    }
    List<Proposal> batch = ForwardedBatchCodec.readBatch(in);
    in.expectEnd();
    accept(
        batch,
        new ForwardedBatchCodec.Answer<>(request, group.results(), batch.size()).completions());
  }

  private void accept(List<Proposal> batch, List<ProposalCallback<R>> completions) {
    for (Proposal proposal : batch) {
      if (proposal.payload().length > options.maxCommandBytes()) {
        proposals.refuse(
            completions,
            "command of "
                + proposal.payload().length
                + " bytes, but the leader's maxCommandBytes is "
                + options.maxCommandBytes());
        return;
      }
    }
    if (proposals.refuseIfUnable(batch, completions)) {
      return;
    }
    if (group.isOwn()) {
      ForwardedBatchCodec.admit(batch, completions, group, proposals::propose);
    } else {
      // Users' codecs run outside the loops, so that they delay no other work.
      node.environment()
          .callbackExecutor()
          .execute(() -> ForwardedBatchCodec.admit(batch, completions, group, this::proposeHere));
    }
  }

  private void proposeHere(List<Proposal> batch, List<ProposalCallback<R>> completions) {
    state.scope().execute(() -> proposals.propose(batch, completions));
  }

  /**
   * Answers {@code request} and returns true if its commands could overtake earlier ones. Does not
   * consume {@code in}.
   */
  boolean refuseOutOfOrder(Request request, ByteReader in) {
    ForwardedBatchCodec.Position batch = ForwardedBatchCodec.position(in);
    Optional<NodeId> leader = state.leaderWhileRunning();
    if (order.admits(batch, leader.isEmpty() ? 0 : state.core().term(), leader)) {
      return false;
    }
    proposals.refuse(
        new ForwardedBatchCodec.Answer<>(request, group.results(), batch.count()).completions(),
        "the leader has changed, and earlier commands must be sent first");
    return true;
  }

  /** Forwards commands from a node outside the group to the leader. */
  void passOn(Request request, ByteReader in) {
    Optional<NodeId> leader = state.leaderWhileRunning();
    if (leader.isEmpty()) {
      request.refuse(state.isStopped() ? "stopped" : diagnosis.whyNoLeader());
    } else if (leader.get().equals(state.self())) {
      requested(request, in);
    } else {
      ByteWriter wire = new ByteWriter(in.remaining() + Long.BYTES);
      wire.int64(group.id());
      wire.bytes(in.bytes(in.remaining()));
      node.endpoint()
          .request(leader.get(), wire.toByteArray(), timeLeft(request))
          .whenComplete((answer, error) -> pass(request, answer, error));
    }
  }

  /** Forwards a part of the commands in {@code request} to the leader. */
  void passOn(Request request, List<Proposal> part, List<ProposalCallback<R>> completions) {
    Optional<NodeId> leader = state.leaderWhileRunning();
    if (leader.isEmpty()) {
      proposals.refuse(completions, diagnosis.whyNoLeader());
    } else if (leader.get().equals(state.self())) {
      accept(part, completions);
    } else {
      send(leader.get(), part, completions, timeLeft(request));
    }
  }

  private static Duration timeLeft(Request request) {
    return Duration.ofNanos(Math.max(1, request.remainingNanos()));
  }

  private static void pass(Request request, byte[] answer, Throwable error) {
    if (error == null) {
      request.respond(answer);
      return;
    }
    OperationException cause = ClientService.operationFailure(error);
    if (cause.mayHaveTakenEffect()) {
      request.fail(cause.getMessage());
    } else {
      request.refuse(cause.getMessage());
    }
  }

  /**
   * Passes the members to {@code asker}, after a change if one is wanted; empty if another node
   * leads.
   */
  void members(MemberRequest asked, Consumer<Optional<MemberRequest.Answer>> asker) {
    if (!state.leads()) {
      asker.accept(Optional.empty());
    } else if (asked.change().isEmpty()) {
      // Only a group that exchanges heartbeats knows which members are up.
      state.endRest();
      asker.accept(
          Optional.of(new MemberRequest.Answer(MemberRequest.Result.DONE, state.core().view())));
    } else {
      MemberRequest.Change change = asked.change().get();
      calls.change(
          change.expectedIndex(),
          change.target(),
          refusal ->
              asker.accept(
                  Optional.of(new MemberRequest.Answer(resultOf(refusal), state.core().view()))));
    }
  }

  private static MemberRequest.Result resultOf(Optional<Refusal> refusal) {
    if (refusal.isEmpty()) {
      return MemberRequest.Result.DONE;
    }
    return switch (refusal.get()) {
      case NO_VOTERS -> MemberRequest.Result.REFUSED;
      case UNKNOWN -> MemberRequest.Result.UNKNOWN;
      default -> MemberRequest.Result.REFUSED_NOW;
    };
  }

  /** Sends the request of {@link #members} to the leader. */
  void askMembers(
      MemberRequest request, BiConsumer<MemberRequest.Answer, ? super Throwable> asker) {
    Optional<NodeId> leader = state.leaderWhileRunning();
    if (leader.isEmpty()) {
      asker.accept(null, new RefusedException(diagnosis.whyNoLeader()));
    } else if (leader.get().equals(state.self())) {
      members(
          request,
          answer ->
              asker.accept(
                  answer.orElse(null),
                  answer.isPresent() ? null : new RefusedException("leadership lost")));
    } else {
      ByteWriter out = ClientService.header(ClientService.MEMBERS, group.id());
      request.write(out);
      ClientService.of(node.environment())
          .channel()
          .request(leader.get(), out.toByteArray(), options.operationTimeout())
          .thenApply(MemberRequest::readAnswer)
          .whenComplete(asker);
    }
  }
}
