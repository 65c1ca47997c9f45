package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.apply.SessionExpiredException;
import io.quorate.consensus.raft.apply.SessionOwners;
import io.quorate.consensus.raft.client.ForwardedBatchCodec;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.core.OperationException;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.transport.Request;
import java.util.List;

/**
 * Confines a client with grants to its own sessions. In another peer's session, it could read
 * results and suppress commands. Runs on the loop.
 */
final class SessionRights {
  private SessionRights() {}

  /** Answers {@code request} and returns true if it opens a session or uses a foreign one. */
  static <R> boolean intercept(
      GroupState<?, R> state,
      RequestForwarder<?, R> forwarder,
      Request request,
      List<Proposal> batch) {
    SessionOwners owners = state.applier().sessionOwners();
    long owner = SessionOwners.of(PeerAuthorizer.nameOf(request.from()));
    if (batch.stream().anyMatch(each -> each.kind() == RaftEntry.SESSION)) {
      if (batch.size() > 1 || !owners.hasRoom(owner)) {
        request.refuse(request.from() + " opens too many sessions in group " + state.name());
      } else {
        ProposalCallback<R> answer =
            new Opening<>(answers(state, request, 1).get(0), owners, owner);
        forwarder.passOn(request, List.of(Proposal.openSessionFor(owner)), List.of(answer));
      }
      return true;
    }
    // Read first, so that the owners of all sessions up to this index are visible.
    long appliedIndex = state.applier().appliedIndex();
    for (Proposal proposal : batch) {
      long session = proposal.session();
      boolean applied = session <= appliedIndex;
      if (session == 0 || owners.owns(owner, session) || applied && owners.isUnrecorded(session)) {
        continue;
      }
      // A session beyond the log may be of a former log, so waiting for it might never end.
      if (applied || state.leaderWhileRunning().isPresent() && session > state.log().lastIndex()) {
        SessionExpiredException unknown = new SessionExpiredException(session);
        answers(state, request, batch.size()).forEach(answer -> answer.failed(unknown));
      } else {
        request.refuse(state.self() + " has not applied session " + session + " yet");
      }
      return true;
    }
    return false;
  }

  private static <R> List<ProposalCallback<R>> answers(
      GroupState<?, R> state, Request request, int count) {
    return new ForwardedBatchCodec.Answer<>(request, state.group().results(), count).completions();
  }

  /** The client's first command may reach a follower before it has applied the session. */
  private record Opening<R>(ProposalCallback<R> answer, SessionOwners owners, long owner)
      implements ProposalCallback<R> {
    @Override
    public void applied(long index, R none) {
      owners.add(index, owner);
      answer.applied(index, none);
    }

    @Override
    public void failed(OperationException cause) {
      answer.failed(cause);
    }
  }
}
