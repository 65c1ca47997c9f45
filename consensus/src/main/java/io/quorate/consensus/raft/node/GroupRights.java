package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.ForwardedBatchCodec;
import io.quorate.consensus.raft.client.MemberRequest;
import io.quorate.consensus.raft.client.RemoteQueryCodec;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.rights.RequiredRight;
import io.quorate.core.transport.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Checks the rights for each request to a group, regardless of the service through which it
 * arrived. Runs on the loop.
 */
final class GroupRights {
  private GroupRights() {}

  /**
   * Answers {@code request} and returns true if its sender lacks a right.
   *
   * @param kind as in {@link ClientService}
   * @param in the rest of the request, which is not consumed
   */
  static boolean refuse(RaftDriver<?, ?> driver, Request request, int kind, ByteReader in) {
    PeerAuthorizer rights = driver.state().node().rights();
    LocalGroupConfig<?, ?> group = driver.state().group();
    NodeId peer = request.from();
    if (!rights.restricts(peer) || !rights.needGrants() && isHarmless(driver, peer, kind)) {
      return false;
    }
    if (group.machine() instanceof InternalStateMachine<?, ?> own && !own.servesClients()) {
      request.refuse("group " + group.name() + " is being opened");
      return true;
    }
    if (rights.mayLackMembers()
        && (kind == ClientService.COMMANDS || kind == ClientService.QUESTION)) {
      // Not final, since another node may know the peer as a member.
      request.refuse(peer + " is not known as a member here, and the cluster has no leader");
      return true;
    }
    ByteReader copy = new ByteReader(in.array(), in.position(), in.remaining());
    if (kind == ClientService.COMMANDS) {
      return refuseCommands(driver, request, ForwardedBatchCodec.readBatch(copy));
    }
    Optional<String> refusal = rights.refusal(peer, needsOf(group, kind, copy));
    if (refusal.isPresent() && kind == ClientService.QUESTION) {
      // Other members would refuse too, so the refusal is final.
      request.respond(RemoteQueryCodec.noRight(refusal.get()));
    } else {
      refusal.ifPresent(request::refuse);
    }
    return refusal.isPresent();
  }

  /** A batch has the commands of unrelated callers, so its granted commands are carried out. */
  private static <R> boolean refuseCommands(
      RaftDriver<?, R> driver, Request request, List<Proposal> batch) {
    PeerAuthorizer rights = driver.state().node().rights();
    if (rights.needGrants()
        && SessionRights.intercept(driver.state(), driver.forwarder(), request, batch)) {
      return true;
    }
    LocalGroupConfig<?, R> group = driver.state().group();
    NodeId peer = request.from();
    List<Optional<String>> refusals =
        batch.stream().map(each -> rights.refusal(peer, needsOf(group, peer, each))).toList();
    List<Proposal> restricted = batch.stream().map(each -> restricted(group, peer, each)).toList();
    if (refusals.stream().allMatch(Optional::isEmpty) && restricted.equals(batch)) {
      return false;
    }
    List<ProposalCallback<R>> completions =
        new ForwardedBatchCodec.Answer<>(request, group.results(), batch.size()).completions();
    List<Proposal> granted = new ArrayList<>();
    List<ProposalCallback<R>> waiting = new ArrayList<>();
    for (int i = 0; i < batch.size(); i++) {
      if (refusals.get(i).isPresent()) {
        completions.get(i).ended(new RefusedException(refusals.get(i).get()));
      } else {
        granted.add(restricted.get(i));
        waiting.add(completions.get(i));
      }
    }
    if (!granted.isEmpty()) {
      driver.forwarder().passOn(request, granted, waiting);
    }
    return true;
  }

  private static Proposal restricted(LocalGroupConfig<?, ?> group, NodeId peer, Proposal proposal) {
    return proposal.kind() == RaftEntry.COMMAND
            && group.machine() instanceof InternalStateMachine<?, ?> own
        ? Proposal.command(
            proposal.session(),
            proposal.sequence(),
            proposal.lowestPending(),
            own.restricted(peer, proposal.payload()))
        : proposal;
  }

  /** Without grants, only changes of the nodes by a peer outside the group need a check. */
  private static boolean isHarmless(RaftDriver<?, ?> driver, NodeId peer, int kind) {
    boolean changesNodes =
        kind == ClientService.MEMBERS
            || kind == ClientService.COMMANDS
                && driver.state().group().machine() instanceof InternalStateMachine<?, ?> own
                && own.holdsNodes();
    return !changesNodes
        || driver.publishedStatus().status().configuration().members().contains(peer);
  }

  private static List<RequiredRight> needsOf(
      LocalGroupConfig<?, ?> group, NodeId peer, Proposal proposal) {
    if (proposal.kind() != RaftEntry.COMMAND) {
      return List.of();
    }
    return group.machine() instanceof InternalStateMachine<?, ?> own
        ? own.toApply(peer, proposal.payload())
        : List.of(RequiredRight.toWrite("group/" + group.name()));
  }

  private static List<RequiredRight> needsOf(
      LocalGroupConfig<?, ?> group, int kind, ByteReader in) {
    return switch (kind) {
      case ClientService.QUESTION -> {
        RemoteQueryCodec.readMode(in);
        yield group.machine() instanceof InternalStateMachine<?, ?> own
            ? own.toAnswer(in.bytes(in.remaining()))
            : List.of(RequiredRight.toRead("group/" + group.name()));
      }
      case ClientService.MEMBERS ->
          MemberRequest.read(in).change().stream()
              .map(any -> RequiredRight.toWrite(RequiredRight.NODES))
              .toList();
      case ClientService.HOSTS, ClientService.SUCCESSOR -> List.of();
      default -> List.of(RequiredRight.toWrite(RequiredRight.ALL));
    };
  }
}
