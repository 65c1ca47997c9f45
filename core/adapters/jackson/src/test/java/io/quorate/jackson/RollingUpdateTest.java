package io.quorate.jackson;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonAlias;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A node with an older class rewrites the values of a node with a newer class. */
class RollingUpdateTest {
  record OldAccount(int logins) {}

  record Account(int logins, boolean blocked) {}

  private record Stores<V>(
      Cluster cluster, ConsistentStore<String, V> plain, ShardedStore<String, V> sharded) {}

  private final Simulation simulation = Simulation.seeded(1);
  private Stores<OldAccount> old;
  private Stores<Account> updated;

  private <V> SimNode<Stores<V>> start(String name, Class<V> type) {
    return simulation.node(
        NodeId.of(name),
        environment -> {
          Cluster cluster = Cluster.open(environment, ClusterOptions.of(name, "a=a:1,b=b:1"));
          Codec<V> values = JsonCodec.of(type);
          return new Stores<>(
              cluster,
              cluster.store("accounts", Codec.STRING, values),
              cluster.sharded(
                  "many", Codec.STRING, values, new ShardOptions(2, 2, Optional.empty())));
        });
  }

  @BeforeEach
  void startNodes() {
    SimNode<Stores<OldAccount>> a = start("a", OldAccount.class);
    SimNode<Stores<Account>> b = start("b", Account.class);
    simulation.run(Duration.ofSeconds(1));
    old = a.service();
    updated = b.service();
    await(old.cluster.ready());
    await(updated.cluster.ready());
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, Duration.ofMinutes(2));
  }

  @Test
  void conditional_writes_keep_the_new_field_whether_or_not_the_node_has_read_it() {
    long unread = await(updated.plain.put("ada", new Account(1, true)));
    long own = await(old.plain.compareAndSet("ada", unread, new OldAccount(2))).orElseThrow();
    await(old.plain.transaction().ifVersion("ada", own).put("ada", new OldAccount(3)).commit());
    await(old.plain.update("ada", found -> new OldAccount(found.orElseThrow().logins + 1)));

    assertThat(await(updated.plain.get("ada")).orElseThrow().value())
        .isEqualTo(new Account(4, true));
    assertThat(await(old.plain.compareAndSet("ada", unread, new OldAccount(9)))).isEmpty();
  }

  @Test
  void conditional_writes_to_shards_keep_the_new_field() {
    long unread = await(updated.sharded.put("ada", new Account(1, true)));
    await(old.sharded.compareAndSet("ada", unread, new OldAccount(2))).orElseThrow();
    await(old.sharded.update("ada", found -> new OldAccount(found.orElseThrow().logins + 1)));
    await(
        old.sharded.transact(its ->
            its.get("ada")
                .thenAccept(
                    found -> its.put("ada", new OldAccount(found.orElseThrow().logins + 1)))));

    assertThat(await(updated.sharded.get("ada")).orElseThrow().value())
        .isEqualTo(new Account(4, true));
  }

  record User(String name) {}

  record UserInRegion(String name, int region) {}

  record UserOfTenant(String name, Optional<String> tenant) {}

  private <K> ConsistentStore<K, Long> logins(Class<K> keys) {
    return updated.cluster.store("logins", JsonCodec.of(keys), Codec.LONG);
  }

  @Test
  void a_new_field_of_a_key_is_refused_unless_existing_keys_keep_their_bytes() {
    await(logins(User.class).put(new User("ada"), 1L));

    assertThatThrownBy(() -> await(logins(UserInRegion.class).get(new UserInRegion("ada", 0))))
        .hasMessageContaining("were not written with JsonCodec of")
        .hasMessageContaining("UserInRegion");
    assertThat(await(logins(UserOfTenant.class).get(new UserOfTenant("ada", Optional.empty()))))
        .isPresent();
  }

  record RenamedUser(String login) {}

  @Test
  void a_renamed_or_removed_field_of_a_key_is_refused() {
    await(logins(UserOfTenant.class).put(new UserOfTenant("ada", Optional.of("shop")), 1L));

    assertThatThrownBy(() -> await(logins(RenamedUser.class).get(new RenamedUser("ada"))))
        .hasMessageContaining("were not written with JsonCodec of");
    assertThatThrownBy(() -> await(logins(User.class).get(new User("ada"))))
        .hasMessageContaining("A key cannot lose a field");
  }

  record Customer(String name, String mail) {}

  record RenamedCustomer(String name, String email) {}

  record AliasedCustomer(String name, @JsonAlias("mail") String email) {}

  record NewCustomer(String name, String mail, String nickname) {}

  private <V> ConsistentStore<String, V> customers(Class<V> values) {
    return updated.cluster.store("customers", Codec.STRING, JsonCodec.of(values));
  }

  @Test
  void a_renamed_text_is_refused_until_it_has_an_alias() {
    await(customers(Customer.class).put("ada", new Customer("Ada", "ada@example.com")));

    assertThatThrownBy(() -> await(customers(RenamedCustomer.class).get("ada")))
        .hasMessageContaining("@JsonAlias(\"mail\")");
    assertThat(await(customers(AliasedCustomer.class).get("ada")).orElseThrow().value().email())
        .isEqualTo("ada@example.com");
  }

  @Test
  void older_code_reads_and_keeps_a_new_field_beside_one_that_is_null() {
    await(customers(NewCustomer.class).put("ada", new NewCustomer("Ada", null, "Countess")));

    await(customers(Customer.class).update("ada", found -> found.orElseThrow()));

    assertThat(await(customers(NewCustomer.class).get("ada")).orElseThrow().value())
        .isEqualTo(new NewCustomer("Ada", null, "Countess"));
  }

  /** Answers each command with itself. */
  private static final class Echo<C> implements StateMachine<C, C> {
    @Override
    public C apply(Applied at, C command) {
      return command;
    }

    @Override
    public Frozen freeze() {
      return _ -> {};
    }

    @Override
    public void restore(InputStream in) {}
  }

  private <C> RaftNode<C, C, Echo<C>> echo(Cluster cluster, Class<C> type) {
    return cluster.group("echo", new Echo<>(), JsonCodec.of(type), JsonCodec.of(type));
  }

  @Test
  void a_command_with_a_renamed_field_is_not_applied() {
    var former = echo(old.cluster, Customer.class);
    var renamed = echo(updated.cluster, RenamedCustomer.class);
    await(former.ready());

    former.submit(new Customer("Ada", "ada@example.com"));

    assertThatThrownBy(() -> await(renamed.ended())).hasStackTraceContaining("@JsonAlias");
  }

  @Test
  void older_code_applies_a_command_with_a_new_field_beside_one_that_is_null() {
    var former = echo(old.cluster, Customer.class);
    var newer = echo(updated.cluster, NewCustomer.class);
    await(newer.ready());

    await(newer.submit(new NewCustomer("Ada", null, "Countess")));

    assertThat(await(former.submit(new Customer("Bob", null))))
        .isEqualTo(new Customer("Bob", null));
  }

  @Test
  void a_codec_for_values_tells_a_renamed_field_from_a_new_one() {
    Codec<Customer> former = JsonCodec.forValues(JsonCodec.of(Customer.class));
    Codec<RenamedCustomer> renamed = JsonCodec.forValues(JsonCodec.of(RenamedCustomer.class));
    Codec<NewCustomer> newer = JsonCodec.forValues(JsonCodec.of(NewCustomer.class));

    assertThatThrownBy(() -> renamed.decode(former.encode(new Customer("Ada", "ada@example.com"))))
        .hasMessageContaining("@JsonAlias");
    assertThat(former.decode(newer.encode(new NewCustomer("Ada", null, "Countess"))))
        .isEqualTo(new Customer("Ada", null));
  }

  @Test
  void only_values_have_their_null_fields() {
    Codec<Customer> codec = JsonCodec.of(Customer.class);
    Customer ada = new Customer("Ada", null);
    await(updated.cluster.store("pairs", codec, codec).put(ada, ada));

    var stored = await(updated.cluster.store("pairs", Codec.STRING, Codec.STRING).scanPrefix(""));

    assertThat(stored.items().getFirst().key()).isEqualTo("{\"name\":\"Ada\"}");
    assertThat(stored.items().getFirst().value()).isEqualTo("{\"mail\":null,\"name\":\"Ada\"}");
  }

  @Test
  void a_put_replaces_the_whole_value() {
    await(updated.plain.put("ada", new Account(1, true)));
    await(old.plain.get("ada"));
    await(old.plain.put("ada", new OldAccount(2)));

    assertThat(await(updated.plain.get("ada")).orElseThrow().value())
        .isEqualTo(new Account(2, false));
  }

  @Test
  void a_later_put_does_not_overtake_a_write_that_must_read_first() {
    long version = await(updated.plain.put("ada", new Account(1, true)));
    long shardVersion = await(updated.sharded.put("ada", new Account(1, true)));

    var first =
        old.plain
            .transaction()
            .ifVersion("ada", version)
            .put("ada", new OldAccount(2))
            .put("bob", new OldAccount(1))
            .commit();
    var second = old.plain.put("bob", new OldAccount(2));
    var firstInShard = old.sharded.compareAndSet("ada", shardVersion, new OldAccount(2));
    var secondInShard = old.sharded.put("ada", new OldAccount(3));

    assertThat(await(first).version()).isLessThan(await(second));
    assertThat(await(firstInShard).orElseThrow()).isLessThan(await(secondInShard));
  }

  record OldTeam(List<OldAccount> members) {}

  record Team(List<Account> members) {}

  @Test
  void a_write_that_cannot_keep_a_field_is_refused() {
    var teams = updated.cluster.store("teams", Codec.STRING, JsonCodec.of(Team.class));
    var oldTeams = old.cluster.store("teams", Codec.STRING, JsonCodec.of(OldTeam.class));
    Team team = new Team(List.of(new Account(1, true)));
    long version = await(teams.put("red", team));

    assertThatThrownBy(() ->
            await(oldTeams.compareAndSet("red", version, new OldTeam(List.of(new OldAccount(2))))))
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("blocked");
    assertThat(await(teams.get("red")).orElseThrow().value()).isEqualTo(team);
  }

  @Test
  void a_null_under_the_new_name_does_not_erase_what_old_code_writes_under_the_former_name() {
    await(customers(AliasedCustomer.class).put("ada", new AliasedCustomer("Ada", null)));

    await(customers(Customer.class).update("ada", _ -> new Customer("Ada", "ada@example.org")));

    assertThat(await(customers(AliasedCustomer.class).get("ada")).orElseThrow().value().email())
        .isEqualTo("ada@example.org");
  }
}
