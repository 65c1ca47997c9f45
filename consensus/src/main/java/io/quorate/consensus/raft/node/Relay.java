package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.apply.Completion;
import io.quorate.consensus.raft.apply.Group;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.Forwarding;
import io.quorate.consensus.raft.client.MemberRequest;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.Refusal;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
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
final class Relay<C, R> {
  private final RaftDriver<C, R> driver;
  private final NodeHost host;
  private final Group<C, R> group;
  private final RaftOptions options;

  Relay(RaftDriver<C, R> driver, NodeHost host, Group<C, R> group) {
    this.driver = driver;
    this.host = host;
    this.group = group;
    this.options = host.options();
  }

  /** Sends the commands of this node to {@code leader}, another node. */
  void send(NodeId leader, List<Proposal> batch, List<? extends Completion<R>> completions) {
    ByteWriter wire = new ByteWriter();
    host.writeHeader(wire, group.id());
    Forwarding.writeBatch(wire, batch);
    host.endpoint()
        .request(leader, wire.toByteArray(), options.electionTimeout().multipliedBy(4))
        .whenComplete(
            (answer, error) -> {
              if (error != null) {
                OperationException cause = ClientService.operationFailure(error);
                completions.forEach(completion -> completion.failed(cause));
              } else if (group.isOwn()) {
                Forwarding.tell(answer, group.results(), batch, completions);
              } else {
                // Users' codecs run outside the loops, so that they delay no other work.
                host.environment()
                    .callbackExecutor()
                    .execute(() -> Forwarding.tell(answer, group.results(), batch, completions));
              }
            });
  }

  /** Handles commands from another node. */
  void requested(Request request, ByteReader in) {
    if (!driver.leads()) {
      request.refuse("not the leader");
      return;
    }
    List<Proposal> batch = Forwarding.readBatch(in);
    in.expectEnd();
    for (Proposal proposal : batch) {
      if (proposal.payload().length > options.maxCommandBytes()) {
        request.refuse(
            "command of "
                + proposal.payload().length
                + " bytes, but the leader's maxCommandBytes is "
                + options.maxCommandBytes());
        return;
      }
    }
    String unable = driver.proposals().obstacle();
    if (!unable.isEmpty()) {
      request.refuse(unable);
      return;
    }
    List<Completion<R>> completions =
        new Forwarding.Answer<>(request, group.results(), batch.size()).completions();
    if (group.isOwn()) {
      Forwarding.admit(batch, completions, group, driver.proposals()::propose);
    } else {
      // Users' codecs run outside the loops, so that they delay no other work.
      host.environment()
          .callbackExecutor()
          .execute(() -> Forwarding.admit(batch, completions, group, this::proposeHere));
    }
  }

  private void proposeHere(List<Proposal> batch, List<Completion<R>> completions) {
    driver.loop().execute(() -> driver.proposals().propose(batch, completions));
  }

  /** Forwards commands from a node outside the group to the leader. */
  void passOn(Request request, ByteReader in) {
    Optional<NodeId> leader = leader();
    if (leader.isEmpty()) {
      request.refuse(driver.isStopped() ? "stopped" : driver.whyNoLeader());
    } else if (leader.get().equals(host.environment().self())) {
      requested(request, in);
    } else {
      ByteWriter wire = new ByteWriter(in.remaining() + Long.BYTES);
      host.writeHeader(wire, group.id());
      wire.bytes(in.bytes(in.remaining()));
      Duration left = Duration.ofNanos(Math.max(1, request.remainingNanos()));
      host.endpoint()
          .request(leader.get(), wire.toByteArray(), left)
          .whenComplete((answer, error) -> pass(request, answer, error));
    }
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
    if (!driver.leads()) {
      asker.accept(Optional.empty());
    } else if (asked.change().isEmpty()) {
      // Only a group that exchanges heartbeats knows which members are up.
      driver.endRest();
      asker.accept(Optional.of(new MemberRequest.Answer(MemberRequest.Result.DONE, driver.view())));
    } else {
      MemberRequest.Change change = asked.change().get();
      driver
          .calls()
          .change(
              change.expectedIndex(),
              change.target(),
              refusal ->
                  asker.accept(
                      Optional.of(new MemberRequest.Answer(resultOf(refusal), driver.view()))));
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
    Optional<NodeId> leader = leader();
    if (leader.isEmpty()) {
      asker.accept(null, new RefusedException(driver.whyNoLeader()));
    } else if (leader.get().equals(host.environment().self())) {
      members(
          request,
          answer ->
              asker.accept(
                  answer.orElse(null),
                  answer.isPresent() ? null : new RefusedException("leadership lost")));
    } else {
      ByteWriter out = ClientService.header(ClientService.MEMBERS, group.id());
      request.write(out);
      ClientService.of(host.environment())
          .endpoint()
          .request(leader.get(), out.toByteArray(), options.operationTimeout())
          .thenApply(MemberRequest::readAnswer)
          .whenComplete(asker);
    }
  }

  private Optional<NodeId> leader() {
    return driver.isStopped() ? Optional.empty() : driver.leader();
  }
}
