package io.quorate.models;

import static io.quorate.models.Replicas.MEMBERS;
import static io.quorate.models.Replicas.MODEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.transport.Address;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class RemoteReplicaTest {
  @Test
  void a_remote_replica_cannot_change_models() {
    try (Replicas all = Replicas.fleet(1, 1)) {
      all.release("one");
      ModelRegistry<Integer, String> remote = all.on(all.pods().get(0));
      assertThat(
              List.of(
                  remote.publish(MODEL, "two", Replicas.content("two", 9)),
                  remote.release(MODEL, "one"),
                  remote.rollback(MODEL, "one"),
                  remote.delete(MODEL)))
          .allSatisfy(change ->
              assertThat(all.failureOf(change))
                  .isInstanceOf(RefusedException.class)
                  .hasMessageContaining("on a member"));
    }
  }

  @Test
  void the_crashes_of_one_version_do_not_excuse_the_next_and_new_replicas_are_no_pilots() {
    try (Replicas all = Replicas.fleet(1, 6)) {
      all.release("one");
      all.pods().forEach(all::predict);
      all.join(12);
      for (String version : List.of("2", "3", "4")) {
        all.run(5);
        all.await(all.first().publish(MODEL, version, Replicas.content("deadly", 100)));
        assertThat(all.failureOf(all.first().release(MODEL, version)))
            .hasMessageContaining("2 processes ended");
      }
      assertThat(all.crashes).isEqualTo(6);
    }
  }

  @Test
  void damaged_and_unreachable_holders_are_passed_over() {
    try (Replicas all = Replicas.fleet(1, 6)) {
      all.release("one");
      all.pods()
          .forEach(name ->
              all.node(name)
                  .disk()
                  .flipBit(LocalModelFileStore.folderOf("ranker/one/model.bin"), 1));
      List<String> holders = all.pods();
      List<String> added = all.join(3);
      holders.forEach(name -> all.sim.network().block(NodeId.of(added.get(0)), NodeId.of(name)));

      all.until(() -> added.stream().allMatch(all::isReady));
      assertThat(added).allMatch(name -> all.predict(name).equals("one"));
    }
  }

  @Test
  void a_replica_that_reaches_any_member_follows_a_rollback() {
    try (Replicas all = Replicas.fleet(1, 1)) {
      all.release("one");
      all.release("two");
      String pod = all.pods().get(0);
      all.sim
          .network()
          .block(NodeId.of(pod), NodeId.of(all.report(MEMBERS.get(0)).text("releasing")));
      all.run(5);
      all.await(all.first().rollback(MODEL, "two"));
      all.run(40);
      assertThat(all.predict(pod)).isEqualTo("one");
    }
  }

  @Test
  void a_resolver_prefers_its_zone_and_keeps_its_list_while_the_members_are_down() {
    try (Replicas all = Replicas.fleet(1, 24)) {
      all.sim.network().zone("eu", NodeId.of("caller"));
      ReplicaResolver resolver =
          ReplicaResolver.open(
              all.sim.node(NodeId.of("caller"), node -> node).service(), all.initialMembers, MODEL);
      assertThatThrownBy(resolver::resolve).hasMessageContaining("no member has answered");
      all.run(3);
      assertThat(resolver.resolve()).isEmpty();
      all.release("one");
      all.run(2);
      var found = resolver.resolve();
      assertThat(found).hasSize(20).filteredOn(replica -> replica.zone().equals("eu")).hasSize(8);

      MEMBERS.forEach(name -> all.node(name).crash());
      all.run(30);
      assertThat(resolver.resolve()).isEqualTo(found);
    }
  }

  @Test
  void wrong_options_are_named() {
    assertThat(ReplicaOptions.of("a = h:1; h:2\r\n").members())
        .containsExactly(new Address("h", 1), new Address("h", 2));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ReplicaOptions.of("host"))
        .withMessageContainingAll("members", "host");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ReplicaOptions.of(" "))
        .withMessageContaining("at least one");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ReplicaOptions.of("h:1").withName("a/b"))
        .withMessageContainingAll("name", "a/b");
  }
}
