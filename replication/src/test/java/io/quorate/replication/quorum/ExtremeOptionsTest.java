package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import java.io.ByteArrayInputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Options for "never" and "no limit", and extremely large values. */
class ExtremeOptionsTest {
  private static final NodeId NODE = NodeId.of("a");

  @TempDir Path directory;
  private Environment environment;

  static List<Duration> endless() {
    return List.of(
        Duration.ofSeconds(Long.MAX_VALUE),
        Duration.ofMillis(Long.MAX_VALUE),
        Duration.ofNanos(Long.MAX_VALUE),
        Duration.ofDays(365_000));
  }

  @BeforeEach
  void open() {
    environment =
        Environment.real(EnvironmentOptions.of(NODE, "extreme").withDataDirectory(directory));
  }

  @AfterEach
  void close() {
    environment.close();
  }

  private KeyValue<String, String> quorum(QuorumOptions options) {
    KeyValue<String, String> store =
        QuorumStore.open(
                environment,
                Placement.everywhere(1, List.of(NODE)),
                Codec.STRING,
                Codec.STRING,
                options)
            .join();
    store.ready().join();
    return store;
  }

  private KeyValue<String, String> eventual(EventualOptions options) {
    return EventualStore.open(environment, List.of(NODE), Codec.STRING, Codec.STRING, options)
        .join();
  }

  @ParameterizedTest
  @MethodSource("endless")
  void a_value_may_live_and_an_operation_may_wait_for_ever(Duration endless) throws Exception {
    for (KeyValue<String, String> store :
        List.of(quorum(QuorumOptions.in("q")), eventual(EventualOptions.in("e")))) {
      WriteOptions write =
          WriteOptions.at(Consistency.ONE).withTimeToLive(endless).withTimeout(endless);
      store.put("k", "v", write).get(60, TimeUnit.SECONDS);

      ReadOptions read = ReadOptions.at(Consistency.ONE).withTimeout(endless);
      assertThat(store.get("k", read).get(60, TimeUnit.SECONDS).value()).contains("v");
      // All other operations still work.
      store.put("other", "v").get(60, TimeUnit.SECONDS);
    }
  }

  @ParameterizedTest
  @MethodSource("endless")
  void a_store_may_never_repair_and_believe_any_clock(Duration endless) throws Exception {
    QuorumOptions options =
        QuorumOptions.in("q")
            .withRepairInterval(endless)
            .withMaxDrift(endless)
            .withMoves(new MoveOptions(1 << 20, endless, endless, endless));
    EventualOptions eventual =
        EventualOptions.in("e").withRepairInterval(endless).withMaxDrift(endless);

    for (KeyValue<String, String> store : List.of(quorum(options), eventual(eventual))) {
      store.put("k", "v").get(60, TimeUnit.SECONDS);
      assertThat(store.get("k").get(60, TimeUnit.SECONDS).value()).contains("v");
    }
  }

  @Test
  void a_directory_that_cannot_be_is_named() {
    assertThatThrownBy(() -> QuorumOptions.in("../elsewhere")).hasMessageContaining("../elsewhere");
    assertThatThrownBy(() -> EventualOptions.in("")).isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void what_is_no_backup_is_refused_without_an_effect() {
    for (byte[] junk : List.of(new byte[0], new byte[100])) {
      assertThatThrownBy(() ->
              quorum(QuorumOptions.in("q" + junk.length).withName("q" + junk.length))
                  .restore(new ByteArrayInputStream(junk))
                  .get(60, TimeUnit.SECONDS))
          .hasCauseInstanceOf(RefusedException.class);
    }
  }

  @Test
  void notes_that_would_make_a_checkpoint_unreadable_are_refused() throws Exception {
    CheckpointStore store = CheckpointStore.open(environment, CheckpointOptions.in("c"));
    Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
    Map<String, String> missing = new HashMap<>();
    missing.put("run", null);

    assertThatThrownBy(() -> store.save(1, missing, shards, SaveProgress.NONE))
        .hasMessageContaining("run");
    assertThatThrownBy(
            () -> store.save(1, Map.of("log", "x".repeat(16 << 20)), shards, SaveProgress.NONE))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("metadata");
    store
        .save(1, Map.of("log", "x".repeat(14 << 20)), shards, SaveProgress.NONE)
        .get(60, TimeUnit.SECONDS);
    assertThat(store.latest().get(60, TimeUnit.SECONDS)).isPresent();
  }
}
