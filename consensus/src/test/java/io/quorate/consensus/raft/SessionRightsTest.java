package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.ForwardedBatchCodec;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.rights.AccessRules;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Clients with grants that name their own sessions of a group, and those of other peers. */
class SessionRightsTest {
  private static final List<NodeId> MEMBERS = Stream.of("n1", "n2", "n3").map(NodeId::of).toList();
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final List<SimNode<RaftNode<Long, Long, Counter>>> nodes =
      MEMBERS.stream().map(id -> simulation.node(id, SessionRightsTest::open)).toList();
  private final Environment shop = simulation.environment(NodeId.of("shop"));
  private final Environment web = simulation.environment(NodeId.of("web"));

  private static RaftNode<Long, Long, Counter> open(Environment environment) {
    PeerAuthorizer.of(environment)
        .use(AccessRules.parse("members n*\nclient * write group/counter"));
    return Raft.open(environment)
        .group("counter")
        .members(MEMBERS)
        .open(new Counter(), Codec.LONG, Codec.LONG);
  }

  @BeforeEach
  void elect() {
    simulation.run(Duration.ofSeconds(5));
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private byte[] request(Environment client, NodeId member, List<Proposal> batch) {
    ByteWriter out = ClientService.header(ClientService.COMMANDS, ClientService.idOf("counter"));
    ForwardedBatchCodec.writeBatch(out, batch);
    return simulation.await(
        ClientService.of(client).channel().request(member, out.toByteArray(), LIMIT), LIMIT);
  }

  /** Returns the result of a command, or the id of a new session. */
  private long send(Environment client, NodeId member, Proposal proposal) {
    CompletableFuture<Long> outcome = new CompletableFuture<>();
    ProposalCallback<Long> completion =
        new ProposalCallback<>() {
          @Override
          public void applied(long index, Long result) {
            outcome.complete(result == null ? index : result);
          }

          @Override
          public void failed(OperationException cause) {
            outcome.completeExceptionally(cause);
          }
        };
    List<Proposal> batch = List.of(proposal);
    ForwardedBatchCodec.tell(
        request(client, member, batch), Codec.LONG, batch, List.of(completion));
    return simulation.await(outcome, LIMIT);
  }

  private static Proposal addSeven(long session) {
    return Proposal.command(session, 1, 1, Codec.LONG.encode(7L));
  }

  @Test
  void only_the_owner_uses_a_session_on_every_member_and_after_a_snapshot() {
    long ofMember = send(nodes.get(1).environment(), MEMBERS.get(0), Proposal.openSession());
    long ofShop = send(shop, MEMBERS.get(0), Proposal.openSession());
    for (int round = 0; round < 2; round++) {
      for (NodeId member : MEMBERS) {
        assertThat(send(shop, member, addSeven(ofShop))).isEqualTo(7);
        for (long foreign : List.of(ofShop, ofMember)) {
          assertThatThrownBy(() -> send(web, member, addSeven(foreign)))
              .hasMessageContaining("has expired");
        }
      }
      nodes.forEach(node -> simulation.await(node.service().snapshot(), LIMIT));
      nodes.forEach(SimNode::kill);
      nodes.forEach(SimNode::restart);
      elect();
    }
  }

  @Test
  @Tag("slow")
  void one_client_cannot_push_the_sessions_of_others_out_of_the_table() {
    NodeId member = MEMBERS.get(0);
    long ofShop = send(shop, member, Proposal.openSession());
    List<Proposal> many = Collections.nCopies(10_000, Proposal.openSession());

    assertThatThrownBy(() -> request(web, member, many)).hasMessageContaining("too many sessions");
    assertThatThrownBy(() -> many.forEach(each -> send(web, member, each)))
        .hasMessageContaining("too many sessions");
    assertThat(send(shop, member, addSeven(ofShop))).isEqualTo(7);
  }
}
