package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class BackupTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final int ITEMS = 2_000;

  private final Simulation simulation = Simulation.seeded(5);

  @AfterEach
  void close() {
    simulation.close();
  }

  private ConsistentStore<String, String> store(String name, RaftOptions options) {
    NodeId id = NodeId.of(name);
    SimNode<ConsistentStore<String, String>> node =
        simulation.node(
            id,
            environment ->
                ConsistentStore.open(
                    Raft.open(environment, options),
                    "kv",
                    List.of(id),
                    Codec.STRING,
                    Codec.STRING));
    return node.service();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }

  private byte[] filledBackup() {
    ConsistentStore<String, String> store = store("a", RaftOptions.defaults());
    CompletableFuture<?> last = null;
    for (int i = 0; i < ITEMS; i++) {
      last = store.put("k" + i, "v".repeat(200) + i);
    }
    await(last);
    await(store.put("mortal", "m", Duration.ofMinutes(1)));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    CompletableFuture<Long> written = store.backup(out);
    // The store stays in use during the backup, which contains the state of one moment.
    CompletableFuture<Long> later = store.put("later", "x");

    assertThat(await(written)).isBetween(ITEMS + 1L, ITEMS + 2L);
    await(later);
    return out.toByteArray();
  }

  @Test
  void a_backup_is_restored_under_another_name_with_what_was_left_to_live() {
    byte[] backup = filledBackup();
    // This store accepts only smaller commands than the blocks of the backup.
    ConsistentStore<String, String> copy =
        store("b", RaftOptions.defaults().withMaxCommandBytes(10_000));

    assertThat(await(copy.restore(new ByteArrayInputStream(backup)))).isGreaterThan(ITEMS);

    assertThat(await(copy.get("k7")).orElseThrow().value()).endsWith("v7");
    assertThat(await(copy.scanAll(10_000, Read.LINEARIZABLE)).items().size())
        .isBetween(ITEMS + 1, ITEMS + 2);
    assertThat(await(copy.timeLeft("mortal")).orElseThrow())
        .isBetween(Duration.ofSeconds(30), Duration.ofMinutes(1));
  }

  @Test
  void a_restored_value_lives_as_long_as_it_had_left_though_nothing_was_written_since() {
    ConsistentStore<String, String> store = store("a", RaftOptions.defaults());
    await(store.put("session", "ada", Duration.ofHours(1)));
    simulation.run(Duration.ofMinutes(50));
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    await(store.backup(backup));
    ConsistentStore<String, String> copy = store("b", RaftOptions.defaults());
    await(copy.restore(new ByteArrayInputStream(backup.toByteArray())));

    assertThat(await(copy.timeLeft("session")).orElseThrow())
        .isBetween(Duration.ofMinutes(9), Duration.ofMinutes(11));
  }

  @Test
  void the_age_of_a_backup_counts_against_each_time_to_live() {
    ConsistentStore<String, String> store = store("a", RaftOptions.defaults());
    // These tokens fill whole blocks.
    for (int i = 0; i < 4; i++) {
      await(store.put("a-token" + i, "t".repeat(100_000), Duration.ofMinutes(5)));
    }
    await(store.put("session", "ada", Duration.ofHours(1)));
    await(store.put("user", "ada"));
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    await(store.backup(backup));
    simulation.run(Duration.ofMinutes(20));
    ConsistentStore<String, String> copy = store("b", RaftOptions.defaults());
    await(copy.restore(new ByteArrayInputStream(backup.toByteArray())));

    assertThat(await(copy.scanAll(10, Read.LINEARIZABLE)).items())
        .extracting(Scan.Item::key)
        .containsExactly("session", "user");
    assertThat(await(copy.timeLeft("session")).orElseThrow())
        .isBetween(Duration.ofMinutes(39), Duration.ofMinutes(41));
  }

  @Test
  void what_is_damaged_or_missing_is_named_and_not_put() {
    byte[] backup = filledBackup();
    ConsistentStore<String, String> copy = store("b", RaftOptions.defaults());
    byte[] damaged = backup.clone();
    damaged[backup.length / 2] ^= 1;

    assertThat(failureOf(copy.restore(new ByteArrayInputStream(damaged))))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("damaged");
    byte[] half = Arrays.copyOf(backup, backup.length - 5);
    assertThat(failureOf(copy.restore(new ByteArrayInputStream(half))))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("ends early");
    assertThat(failureOf(copy.restore(new ByteArrayInputStream(new byte[9]))))
        .hasMessageContaining("not a backup");
  }

  @Test
  void a_stream_that_fails_is_the_callers_to_know() {
    ConsistentStore<String, String> store = store("a", RaftOptions.defaults());
    await(store.put("k", "v"));

    OutputStream full =
        new OutputStream() {
          @Override
          public void write(int value) throws IOException {
            throw new IOException("no room");
          }
        };

    assertThat(failureOf(store.backup(full))).isInstanceOf(IOException.class).hasMessage("no room");
    assertThat(await(store.get("k"))).isPresent();
  }

  private Throwable failureOf(CompletableFuture<?> future) {
    simulation.runUntil(future::isDone, LIMIT);
    Throwable failure = future.handle((value, error) -> error).join();
    return failure instanceof CompletionException ? failure.getCause() : failure;
  }
}
