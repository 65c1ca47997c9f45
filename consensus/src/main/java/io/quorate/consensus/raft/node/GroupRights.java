package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.apply.Group;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.Forwarding;
import io.quorate.consensus.raft.client.MemberRequest;
import io.quorate.consensus.raft.client.Questions;
import io.quorate.consensus.raft.core.Entry;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.replica.OwnMachine;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.rights.Need;
import io.quorate.core.rights.Rights;
import io.quorate.core.transport.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Checks the rights for each request to a group, whichever service it came by. Runs on the loop.
 */
final class GroupRights {
  private GroupRights() {}

  /**
   * Answers {@code request} with a refusal if its sender lacks a right.
   *
   * @param kind as in {@link ClientService}
   * @param in the rest of the request, which is not consumed
   */
  static boolean refuse(RaftDriver<?, ?> driver, Request request, int kind, ByteReader in) {
    Rights rights = driver.state().node().rights();
    Group<?, ?> group = driver.state().group();
    NodeId peer = request.from();
    if (!rights.restricts(peer) || !rights.needGrants() && isHarmless(driver, peer, kind)) {
      return false;
    }
    ByteReader copy = new ByteReader(in.array(), in.position(), in.remaining());
    List<Proposal> batch = kind == ClientService.COMMANDS ? Forwarding.readBatch(copy) : List.of();
    Optional<String> refusal = rights.refusal(peer, needsOf(group, peer, kind, batch, copy));
    // Other members would refuse too, so the refusal is final.
    if (refusal.isPresent() && kind == ClientService.COMMANDS) {
      new Forwarding.Answer<>(request, group.results(), batch.size())
          .completions()
          .forEach(each -> each.ended(new RefusedException(refusal.get())));
    } else if (refusal.isPresent() && kind == ClientService.QUESTION) {
      request.respond(Questions.noAnswer(refusal.get()));
    } else {
      refusal.ifPresent(request::refuse);
    }
    return refusal.isPresent();
  }

  /** Without grants, only changes of the nodes by a peer outside the group need a look. */
  private static boolean isHarmless(RaftDriver<?, ?> driver, NodeId peer, int kind) {
    boolean changesNodes =
        kind == ClientService.MEMBERS
            || kind == ClientService.COMMANDS
                && driver.state().group().machine() instanceof OwnMachine<?, ?> own
                && own.holdsNodes();
    return !changesNodes || driver.board().status().configuration().members().contains(peer);
  }

  private static List<Need> needsOf(
      Group<?, ?> group, NodeId peer, int kind, List<Proposal> batch, ByteReader in) {
    String whole = "group/" + group.name();
    OwnMachine<?, ?> own = group.machine() instanceof OwnMachine<?, ?> machine ? machine : null;
    List<Need> needs = new ArrayList<>();
    switch (kind) {
      case ClientService.COMMANDS -> {
        for (Proposal proposal : batch) {
          if (proposal.kind() == Entry.COMMAND) {
            needs.addAll(
                own == null ? List.of(Need.toWrite(whole)) : own.toApply(peer, proposal.payload()));
          }
        }
      }
      case ClientService.QUESTION -> {
        Questions.readMode(in);
        needs.addAll(
            own == null ? List.of(Need.toRead(whole)) : own.toAnswer(in.bytes(in.remaining())));
      }
      case ClientService.MEMBERS ->
          MemberRequest.read(in).change().ifPresent(any -> needs.add(Need.toWrite(Need.NODES)));
      case ClientService.HOSTS, ClientService.SUCCESSOR -> {}
      default -> needs.add(Need.toWrite(Need.ALL));
    }
    return needs;
  }
}
