package io.quorate.examples.conditions;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.SharedLimit;
import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftClient;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.rights.AccessRules;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Two remote clients contend for each primitive, with exactly the grant that tls.md names. */
@Tag("slow")
class GrantedCallsTest {
  private static final List<NodeId> MEMBERS = Stream.of("n1", "n2", "n3").map(NodeId::of).toList();
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final int ROUNDS = 10;
  private static final int ACCOUNTS = 4;

  enum Primitive {
    STORE("write store/it", GrantedCallsTest::writeStore),
    STORE_READER("read store/it", GrantedCallsTest::readStore),
    SHARDS("write store/accounts", GrantedCallsTest::writeShards),
    SHARD_READER("read store/accounts", GrantedCallsTest::readShards),
    COUNTER("write counter/it", GrantedCallsTest::count),
    LOCK("write lock/it", GrantedCallsTest::lock),
    SEMAPHORE("write semaphore/it", GrantedCallsTest::takePermits),
    ELECTION("write election/it", GrantedCallsTest::elect),
    RATE_LIMIT("write limit/it", GrantedCallsTest::useUpLimit),
    DAILY_JOB("write job/it", GrantedCallsTest::runDailyJob),
    ITEM("write item/it", GrantedCallsTest::changeItem),
    RUN_RECORD("read item/training-run.it", GrantedCallsTest::readRun),
    TOPIC("write topic/it", GrantedCallsTest::publish),
    CONSUMER("consume topic/it/workers", GrantedCallsTest::consume),
    GROUP("write group/it", GrantedCallsTest::submit);

    final String grant;
    final Consumer<GrantedCallsTest> use;

    Primitive(String grant, Consumer<GrantedCallsTest> use) {
      this.grant = grant;
      this.use = use;
    }
  }

  private record Member(
      Coordination coordination, ShardedStore<String, Long> accounts, ReplicatedTopics topics) {}

  private record Client(Environment environment, Coordination coordination) {
    ConsistentStore<String, Long> store() {
      return coordination.store("it", Codec.STRING, Codec.LONG);
    }

    ShardedStore<String, Long> accounts() {
      return ShardedStore.remote(
          environment, "accounts", coordination.item("accounts"), Codec.STRING, Codec.LONG);
    }

    MessageBus bus() {
      return ReplicatedTopics.remote(environment, "bus", MEMBERS);
    }
  }

  private static final class Sum implements StateMachine<Long, Long> {
    private long sum;

    @Override
    public Long apply(Applied at, Long amount) {
      sum += amount;
      return sum;
    }

    @Override
    public Frozen freeze() {
      long frozen = sum;
      return out -> new DataOutputStream(out).writeLong(frozen);
    }

    @Override
    public void restore(InputStream in) throws IOException {
      sum = new DataInputStream(in).readLong();
    }
  }

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private Member member;
  private List<Client> clients;
  private int holders;

  @AfterEach
  void close() {
    simulation.close();
  }

  @ParameterizedTest
  @EnumSource
  void the_documented_grant_allows_every_call(Primitive primitive) {
    start(primitive.grant);
    try (Warnings warnings = new Warnings()) {
      primitive.use.accept(this);

      // A reader of shards learns from its first refusals that it cannot complete the transactions
      // of others.
      assertThat(warnings.count())
          .as(warnings.first())
          .isLessThanOrEqualTo(primitive == Primitive.SHARD_READER ? 2 * clients.size() : 0);
    }
  }

  @ParameterizedTest
  @EnumSource
  void without_the_grant_the_clients_are_refused(Primitive primitive) {
    start(primitive.grant.replaceFirst("/", "/other-"));
    try (Warnings warnings = new Warnings()) {
      Throwable failure = catchThrowable(() -> primitive.use.accept(this));

      assertThat(failure).isNotNull();
      // Elections, limits and daily jobs have no caller to fail, so only the log has their refusal.
      if (warnings.areCaptured()) {
        assertThat(warnings.first()).contains("peer=web-", "outcome=refused");
      } else if (!(failure instanceof AssertionError)) {
        assertThat(failure).hasStackTraceContaining("has no right");
      }
    }
  }

  @Test
  void a_reader_of_shards_sums_them_during_transfers() {
    start(Primitive.SHARD_READER.grant);
    CompletableFuture<Void> transfers = beginTransfers();

    assertThat(contend(each(Client::accounts), GrantedCallsTest::total)).containsOnly(0L);
    await(transfers);
  }

  private void start(String grant) {
    AccessRules rules = AccessRules.parse("members n*\nclient web-* " + grant);
    member =
        MEMBERS.stream()
            .map(id -> simulation.node(id, node -> open(node, rules)))
            .toList()
            .get(0)
            .service();
    await(member.accounts.form(MEMBERS, new ShardOptions(4, 3, Optional.empty()), LIMIT));
    await(member.topics.create("it", TopicOptions.of(TopicKind.DURABLE)));
    clients =
        Stream.of("web-1", "web-2")
            .map(name -> simulation.environment(NodeId.of(name)))
            .map(node -> new Client(node, Coordination.remote(node, MEMBERS)))
            .toList();
  }

  private static Member open(Environment node, AccessRules rules) {
    PeerAuthorizer.of(node).use(rules);
    Raft raft = Raft.open(node);
    raft.group("it").members(MEMBERS).open(new Sum(), Codec.LONG, Codec.LONG);
    Coordination coordination = Coordination.open(raft, MEMBERS);
    return new Member(
        coordination,
        ShardedStore.open(
            raft, "accounts", coordination.item("accounts"), Codec.STRING, Codec.LONG),
        ReplicatedTopics.open(raft, "bus", MEMBERS));
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT.multipliedBy(4));
  }

  private <H> List<H> each(Function<Client, H> open) {
    return clients.stream().map(open).toList();
  }

  /** In each round, makes the call on both handles at the same time. Returns all results. */
  private <H, T> List<T> contend(List<H> handles, Function<H, CompletableFuture<T>> call) {
    List<T> results = new ArrayList<>();
    for (int round = 0; round < ROUNDS; round++) {
      handles.stream().map(call).toList().forEach(future -> results.add(await(future)));
    }
    return results;
  }

  private static Long[] oneToAllCalls() {
    return LongStream.rangeClosed(1, 2 * ROUNDS).boxed().toArray(Long[]::new);
  }

  private void writeStore() {
    List<ConsistentStore<String, Long>> stores = each(Client::store);
    contend(stores, store -> store.put("session", 1L, Duration.ofHours(1)));
    assertThat(contend(stores, store -> store.putIfAbsent("first", 1L)))
        .filteredOn(Optional::isPresent)
        .hasSize(1);
    contend(
        stores,
        store ->
            store
                .keepIfAbsent("owner", 1L, LIMIT, LIMIT)
                .thenAccept(kept -> kept.orElseThrow().close()));
    assertReadable(stores);
  }

  private void readStore() {
    ConsistentStore<String, Long> own = member.coordination.store("it", Codec.STRING, Codec.LONG);
    await(own.put("session", 1L, Duration.ofHours(1)));
    assertReadable(each(Client::store));
  }

  private void assertReadable(List<ConsistentStore<String, Long>> stores) {
    assertThat(contend(stores, store -> store.get("session"))).allMatch(Optional::isPresent);
    assertThat(contend(stores, store -> store.timeLeft("session")))
        .allMatch(left -> left.orElseThrow().toMinutes() == 59);
    assertThat(contend(stores, store -> store.scanAll(10, Read.LINEARIZABLE)))
        .noneMatch(scan -> scan.items().isEmpty());
  }

  private static CompletableFuture<Void> transfer(ShardedStore<String, Long> accounts, int number) {
    String from = "account-" + number % ACCOUNTS;
    String to = "account-" + (number + 1) % ACCOUNTS;
    return accounts.transact(move ->
        move.get(from)
            .thenAcceptBoth(
                move.get(to),
                (less, more) -> {
                  move.put(from, less.orElse(0L) - 1);
                  move.put(to, more.orElse(0L) + 1);
                }));
  }

  private static CompletableFuture<Long> total(ShardedStore<String, Long> accounts) {
    return accounts.transact(reads ->
        IntStream.range(0, ACCOUNTS)
            .mapToObj(i -> reads.get("account-" + i).thenApply(found -> found.orElse(0L)))
            .reduce((sum, next) -> sum.thenCombine(next, Long::sum))
            .orElseThrow());
  }

  private void writeShards() {
    List<ShardedStore<String, Long>> stores = each(Client::accounts);
    contend(stores, accounts -> transfer(accounts, 0));
    assertThat(await(member.accounts.get("account-1")).orElseThrow().value()).isEqualTo(2 * ROUNDS);
    assertThat(contend(stores, GrantedCallsTest::total)).containsOnly(0L);
  }

  private CompletableFuture<Void> beginTransfers() {
    CompletableFuture<Void> transfers = transfer(member.accounts, 0);
    for (int i = 1; i < 300; i++) {
      int number = i;
      transfers = transfers.thenCompose(done -> transfer(member.accounts, number));
    }
    return transfers;
  }

  private void readShards() {
    List<ShardedStore<String, Long>> stores = each(Client::accounts);
    CompletableFuture<Void> transfers = beginTransfers();
    assertThat(contend(stores, accounts -> accounts.get("account-1"))).hasSize(2 * ROUNDS);
    contend(stores, accounts -> accounts.forEach(item -> {}));
    assertThat(transfers).as("the transfers during these reads").isNotDone();
    await(transfers);
    assertThat(contend(stores, GrantedCallsTest::total)).containsOnly(0L);
  }

  private void count() {
    assertThat(contend(each(client -> client.coordination.counter("it")), it -> it.add(1)))
        .containsExactlyInAnyOrder(oneToAllCalls());
  }

  /** Completes after 100 ms with the number of clients that were working at its start. */
  private CompletableFuture<Integer> work() {
    CompletableFuture<Integer> done = new CompletableFuture<>();
    int working = ++holders;
    simulation.at(
        Duration.ofMillis(100),
        () -> {
          holders--;
          done.complete(working);
        });
    return done;
  }

  private void lock() {
    assertThat(
            contend(
                each(client -> client.coordination.lock("it")),
                lock -> lock.withLock(LIMIT, held -> work())))
        .containsOnly(1);
  }

  private void takePermits() {
    assertThat(
            contend(
                each(client -> client.coordination.semaphore("it", 3)),
                semaphore -> semaphore.withPermits(2, LIMIT, kept -> work())))
        .containsOnly(1);
  }

  private void elect() {
    List<LeaderElection> candidates =
        new ArrayList<>(each(client -> client.coordination.election("it", Duration.ofSeconds(5))));
    while (!candidates.isEmpty()) {
      simulation.run(Duration.ofSeconds(15));
      List<LeaderElection> leaders = candidates.stream().filter(LeaderElection::isLeader).toList();
      assertThat(leaders).hasSize(1);
      await(leaders.get(0).confirm());
      leaders.get(0).close();
      candidates.removeAll(leaders);
    }
  }

  private void useUpLimit() {
    List<SharedLimit> limits =
        each(client -> client.coordination.limit("it", 10, Duration.ofSeconds(1)));
    long granted = 0;
    for (int call = 0; call < 1_000; call++) {
      granted += limits.stream().filter(SharedLimit::tryAcquire).count();
      simulation.run(Duration.ofMillis(5));
    }
    assertThat(granted).isBetween(30L, 60L);
  }

  private void runDailyJob() {
    Instant now = Instant.ofEpochMilli(clients.get(0).environment.clock().wallMillis());
    LocalTime due = LocalTime.ofInstant(now.plusSeconds(10), ZoneOffset.UTC);
    List<Client> runs = new ArrayList<>();
    each(client -> client.coordination.daily("it", due, ZoneOffset.UTC, run -> runs.add(client)));
    simulation.run(Duration.ofMinutes(1));
    assertThat(runs).hasSize(1);
  }

  private void changeItem() {
    List<AgreedValue<byte[]>> items = each(client -> client.coordination.item("it"));
    assertThat(contend(items, item -> item.compareAndSet(0, new byte[1]))).containsOnlyOnce(true);
  }

  private void readRun() {
    await(member.coordination.item("training-run.it").compareAndSet(0, new byte[1]));
    assertThat(
            contend(each(client -> client.coordination.item("training-run.it")), AgreedValue::read))
        .allMatch(Optional::isPresent);
  }

  private void publish() {
    assertThat(contend(each(Client::bus), bus -> bus.publish("it", Message.of("order"))))
        .hasSize(2 * ROUNDS);
  }

  private void consume() {
    List<Message> received = new ArrayList<>();
    for (MessageBus bus : each(Client::bus)) {
      await(
          bus.subscribe(
              "it",
              SubscribeOptions.group("workers"),
              delivery -> received.add(delivery.message())));
    }
    contend(List.of(member.topics), bus -> bus.publish("it", Message.of("order")));
    simulation.run(Duration.ofSeconds(5));
    assertThat(received).hasSize(ROUNDS);
  }

  private void submit() {
    List<RaftClient<Long, Long>> groups =
        each(client -> RaftClient.open(client.environment, "it", MEMBERS, Codec.LONG, Codec.LONG));
    assertThat(contend(groups, group -> group.submit(1L)))
        .containsExactlyInAnyOrder(oneToAllCalls());
  }
}
