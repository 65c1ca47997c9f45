package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftClient;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.apply.PendingQuery;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.GroupReplicaReport;
import io.quorate.consensus.raft.client.GroupRoster;
import io.quorate.consensus.raft.client.MemberRequest;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.consensus.raft.client.RemoteQueryCodec;
import io.quorate.consensus.raft.node.outcome.OutcomeRequestClient;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.transport.Request;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;

/** Passes the requests of the {@link ClientService} to the groups of a node. Owned by the loop. */
final class ClientRequestDispatcher implements ClientService.Server {
  /** Far longer than a sync of a busy disk. */
  private static final long MAX_DISK_WAIT_NANOS = 10_000_000_000L;

  private final LongFunction<RaftDriver<?, ?>> drivers;

  /** {@code drivers} returns the driver of a group, or null. */
  ClientRequestDispatcher(LongFunction<RaftDriver<?, ?>> drivers) {
    this.drivers = drivers;
  }

  @Override
  public boolean hasGroup(long group) {
    return drivers.apply(group) != null;
  }

  @Override
  public GroupReplicaReport.Log logOf(long group) {
    RaftDriver<?, ?> driver = drivers.apply(group);
    if (driver == null) {
      return GroupReplicaReport.Log.NOT_OPEN;
    } else if (driver.publishedStatus().status().lastIndex() > 0) {
      return GroupReplicaReport.Log.PRESENT;
    }
    return driver.state().isRunning()
        ? GroupReplicaReport.Log.EMPTY
        : GroupReplicaReport.Log.UNKNOWN;
  }

  @Override
  public boolean works(long group) {
    RaftDriver<?, ?> driver = drivers.apply(group);
    return driver != null
        && driver.state().isRunning()
        && driver.state().core().diskWaitNanos(driver.state().nowNanos()) < MAX_DISK_WAIT_NANOS;
  }

  @Override
  public int rosterDigest(long group) {
    return drivers.apply(group).publishedStatus().rosterDigest();
  }

  @Override
  public void serve(Request request, int kind, long group, ByteReader in) {
    RaftDriver<?, ?> driver = drivers.apply(group);
    if ((kind == ClientService.COMMANDS && driver.forwarder().refuseOutOfOrder(request, in))
        || GroupRights.refuse(driver, request, kind, in)) {
      return;
    }
    switch (kind) {
      case ClientService.COMMANDS -> driver.forwarder().passOn(request, in);
      case ClientService.QUESTION -> answer(driver, request, in);
      case ClientService.MEMBERS -> changeMembers(driver.forwarder(), request, in);
      case ClientService.HOSTS -> {
        driver.quiescence().askedForMembers(request.from());
        request.respond(roster(driver.publishedStatus()));
      }
      case ClientService.SUCCESSOR ->
          driver
              .partitionMonitor()
              .whyNotSucceed()
              .ifPresentOrElse(
                  request::refuse, () -> request.respond(roster(driver.publishedStatus())));
      case ClientService.CUT_OFF ->
          driver.partitionMonitor().reported(request, NodeQueryClient.readCutOff(in));
      case ClientService.FILE -> driver.snapshots().sender().sendPart(request, in);
      case ClientService.FULL -> driver.fullDisks().reported(request);
      case ClientService.OUTCOMES, ClientService.REPAIR_SNAPSHOT ->
          OutcomeRequestClient.serve(driver.state(), driver.comparison(), request, kind, in);
      default -> request.refuse("nothing here answers requests of kind " + kind);
    }
  }

  private static byte[] roster(PublishedGroupStatus<?, ?> publishedStatus) {
    return GroupRoster.encode(publishedStatus.status());
  }

  /** Passes a question to the state machine of {@code driver}, and sends the answer. */
  private static <C, R> void answer(RaftDriver<C, R> driver, Request request, ByteReader in) {
    GroupState<C, R> state = driver.state();
    Read mode = RemoteQueryCodec.readMode(in);
    if (driver.diagnosis().isOutside()) {
      // The state of this node does not advance, so the client has to find a member.
      request.refuse(driver.diagnosis().whyNoLeader());
      return;
    }
    if (mode instanceof Read.AtLeast && state.applier().appliedIndex() == 0) {
      // After a restart or with a new disk, all keys would seem to be absent.
      request.refuse(state.self() + " has applied no entries yet");
      return;
    }
    byte[] question = in.bytes(in.remaining());
    CompletableFuture<RaftClient.Answer> reply = new CompletableFuture<>();
    driver.requestRouter().read(reader(state, question, mode, reply));
    reply.whenComplete((answer, error) -> RemoteQueryCodec.respond(request, answer, error));
  }

  private static <C, R> PendingQuery<?, RaftClient.Answer> reader(
      GroupState<C, R> state,
      byte[] question,
      Read mode,
      CompletableFuture<RaftClient.Answer> reply) {
    if (state.group().machine() instanceof InternalStateMachine<C, R> own && own.readsBlock()) {
      return PendingQuery.async(
          reply,
          own,
          machine -> {
            long index = state.applier().appliedIndex();
            return machine
                .answerAsync(question)
                .thenApply(bytes -> new RaftClient.Answer(index, bytes));
          },
          mode);
    }
    return new PendingQuery<>(
        reply,
        state.group().machine(),
        machine -> new RaftClient.Answer(state.applier().appliedIndex(), machine.answer(question)),
        mode);
  }

  private static void changeMembers(
      RequestForwarder<?, ?> forwarder, Request request, ByteReader in) {
    MemberRequest asked;
    try {
      asked = MemberRequest.read(in);
    } catch (IllegalArgumentException e) {
      request.refuse(e.getMessage());
      return;
    }
    forwarder.members(
        asked,
        answer ->
            answer.ifPresentOrElse(
                known -> request.respond(MemberRequest.bytes(known)),
                () -> request.refuse("not the leader")));
  }
}
