package io.quorate.life;

import static io.quorate.life.OperatedStores.KEYS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.MemoryBudget;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.WriteOptions;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Closed stores and dead keys give their memory back. */
@Tag("slow")
class StoreMemoryTest {
  private OperatedStores shop;

  @AfterEach
  void close() {
    shop.close();
  }

  private MemoryBudget budget() {
    return MemoryBudget.of(shop.node("n1").environment());
  }

  private long keyBytes() {
    return budget().account("keys of replicated stores").useBytes();
  }

  @SuppressWarnings("unchecked") // These stores of the service hold texts.
  private KeyValue<String, String> keys(String store) {
    return (KeyValue<String, String>) shop.store("n1", store).component();
  }

  private void writeDeadKeys(String store) {
    WriteOptions brief = WriteOptions.at(Consistency.ONE).withTimeToLive(Duration.ofSeconds(1));
    for (int i = 0; i < KEYS; i++) {
      shop.await(keys(store).put("k" + i, "v", brief));
    }
    shop.await(keys(store).delete("k0"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"quorum/x", "eventual/x"})
  void a_closed_store_has_its_keys_on_disk_and_still_takes_the_writes_of_peers(String store) {
    shop = new OperatedStores(3, store);
    shop.fill("n1", store, "k");
    assertThat(keyBytes()).isPositive();
    shop.closeEverywhere(store);
    shop.run(12);
    assertThat(shop.node("n1").disk().paths()).anyMatch(path -> path.endsWith("/places"));

    shop.fill("n2", store, "k");
    shop.fill("n2", store, "new");
    shop.run(12);
    assertThat(keyBytes()).isZero();
    shop.node("n2").stop();
    assertThat(shop.count("n1", store, "k") + shop.count("n1", store, "new")).isEqualTo(2 * KEYS);
  }

  @Test
  void a_closed_sharded_store_leaves_the_heap_and_returns_whole() {
    shop = new OperatedStores(1);
    ShardOptions layout = new ShardOptions(2, 1, Optional.empty());
    var store = shop.cluster("n1").sharded("s", Codec.LONG, Codec.BYTES, layout);
    shop.await(store.ready());
    for (long key = 0; key < 400; key++) {
      shop.await(store.put(key, new byte[5_000]));
    }
    MemoryBudget.Account state = budget().account("state of Raft groups");
    long openBytes = state.useBytes();
    shop.await(store.shutdown());
    shop.run(20);
    assertThat(state.useBytes()).isLessThan(openBytes / 10);

    var again = shop.cluster("n1").sharded("s", Codec.LONG, Codec.BYTES, layout);
    shop.await(again.ready());
    assertThat(LongStream.range(0, 400)).allMatch(key -> shop.await(again.get(key)).isPresent());
  }

  @ParameterizedTest
  @ValueSource(strings = {"quorum/x", "eventual/x"})
  void a_single_replica_purges_dead_keys(String store) {
    shop = new OperatedStores(1, store);
    writeDeadKeys(store);
    long fullBytes = keyBytes();
    shop.run(70);

    assertThat(keyBytes()).isLessThan(fullBytes / 10);
  }

  @ParameterizedTest
  @ValueSource(strings = {"quorum/x", "eventual/x"})
  void dead_keys_stay_for_an_absent_replica_which_refusals_and_doctor_name(String store) {
    shop = new OperatedStores(3, store);
    shop.node("n3").stop();
    writeDeadKeys(store);
    shop.run(75);

    assertThat(budget().shortage()).contains("cannot be purged without n3");
    assertThat(shop.quorate("doctor").text()).contains(store, "cannot be purged without n3");
    shop.node("n2").stop();
    shop.run(10);
    long fullBytes = keyBytes();
    assertThat(fullBytes).isGreaterThan(150L * KEYS);
    if (store.startsWith("quorum")) {
      assertThatThrownBy(() -> shop.await(keys(store).put("k", "v")))
          .hasMessageContaining("cannot be purged");
    }

    List.of("n2", "n3").forEach(shop::restart);
    shop.run(15);
    assertThat(keyBytes()).isLessThan(fullBytes / 10);
    assertThat(budget().shortage()).doesNotContain("purged");
  }

  @ParameterizedTest
  @ValueSource(strings = {"quorum/x", "eventual/x"})
  void a_closed_store_does_not_read_its_index_until_keys_have_expired(String store) {
    shop = new OperatedStores(1, store);
    for (int i = 0; i < KEYS; i++) {
      Duration timeToLive = Duration.ofMinutes(i % 2 == 0 ? 3 : 6);
      WriteOptions options = WriteOptions.at(Consistency.ONE).withTimeToLive(timeToLive);
      shop.await(keys(store).put("k" + i, "v", options));
    }
    long fullBytes = keyBytes();
    shop.closeEverywhere(store);
    shop.run(90);
    long calls = shop.node("n1").disk().callCount();
    shop.run(60);
    assertThat(shop.node("n1").disk().callCount() - calls).isLessThan(10);

    shop.run(300);
    shop.await(shop.store("n1", store).component().ready());
    assertThat(keyBytes()).isLessThan(fullBytes / 10);
  }

  @Test
  void rare_writes_do_not_make_a_closed_replica_save_its_index_each_time() {
    shop = new OperatedStores(2);
    shop.await(shop.store("n1", "quorum/x").component().ready());
    shop.fill("n1", "quorum/x", "k");
    shop.run(15);
    Set<ByteBuffer> indexes = new HashSet<>();
    for (int i = 0; i < 6; i++) {
      shop.await(keys("quorum/x").put("k" + i, "v"));
      shop.run(12);
      indexes.add(ByteBuffer.wrap(shop.node("n2").disk().visible("x/cells/places")));
    }

    assertThat(indexes).hasSize(2);
  }
}
