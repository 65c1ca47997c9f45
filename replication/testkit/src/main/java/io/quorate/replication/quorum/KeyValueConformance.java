package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.OperationException;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the requirements for every {@link KeyValue}, whichever database is behind it. A subclass
 * opens the store, which may contain keys of other tests with other prefixes.
 */
@Timeout(120)
public abstract class KeyValueConformance {
  private static final long LIMIT_SECONDS = 60;

  /** More than a client's connection or queue usually accepts. */
  private static final int MANY = 5_000;

  private KeyValue<String, String> store;

  /** Creates the tests; for subclasses. */
  protected KeyValueConformance() {}

  /** Opens the tested store; it is closed after each test. */
  protected abstract KeyValue<String, String> open() throws Exception;

  /** A consistency that the store supports, and at which a read returns every earlier write. */
  protected Consistency consistency() {
    return Consistency.QUORUM;
  }

  /** Returns whether the store can tell that a deleted key was absent. */
  protected boolean knowsAbsence() {
    return true;
  }

  /** Waits for {@code future}. For simulated stores: runs the simulation meanwhile. */
  protected <T> T await(CompletableFuture<T> future) throws Exception {
    try {
      return future.get(LIMIT_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof Exception cause ? cause : e;
    }
  }

  /** The prefix of this test's keys, so that the store need not be empty. */
  protected String prefix() {
    return "conformance-";
  }

  @BeforeEach
  void openStore() throws Exception {
    store = open();
  }

  @AfterEach
  void closeStore() {
    store.close();
  }

  private String key(String name) {
    return prefix() + name;
  }

  private ReadOptions read() {
    return ReadOptions.at(consistency()).withTimeout(Duration.ofSeconds(30));
  }

  private WriteOptions write() {
    return WriteOptions.at(consistency()).withTimeout(Duration.ofSeconds(30));
  }

  @Test
  void a_key_that_was_never_written_is_absent() throws Exception {
    assertThat(await(store.get(key("never"), read())).value()).isEmpty();
  }

  @Test
  void what_was_written_is_read_under_the_same_version() throws Exception {
    Tag tag = await(store.put(key("written"), "value", write()));

    Versioned<String> found = await(store.get(key("written"), read()));

    assertThat(found.value()).contains("value");
    assertThat(found.tag()).isEqualTo(tag);
  }

  @Test
  void a_later_write_replaces_an_earlier_one_and_has_the_larger_version() throws Exception {
    Tag first = await(store.put(key("twice"), "first", write()));
    Tag second = await(store.put(key("twice"), "second", write()));

    assertThat(second).isGreaterThan(first);
    assertThat(await(store.get(key("twice"), read())).value()).contains("second");
  }

  @Test
  void a_deleted_key_is_absent_until_it_is_written_again() throws Exception {
    await(store.put(key("deleted"), "old", write()));

    Optional<Tag> deletion = await(store.delete(key("deleted"), write()));
    Versioned<String> between = await(store.get(key("deleted"), read()));
    await(store.put(key("deleted"), "new", write()));

    assertThat(deletion).isPresent();
    assertThat(between.value()).isEmpty();
    assertThat(await(store.get(key("deleted"), read())).value()).contains("new");
  }

  @Test
  void the_deletion_of_nothing_has_no_version_where_the_store_knows() throws Exception {
    Optional<Tag> deletion = await(store.delete(key("nothing"), write()));

    assertThat(deletion.isEmpty() || !knowsAbsence()).isTrue();
    assertThat(await(store.get(key("nothing"), read())).value()).isEmpty();
  }

  @Test
  void the_methods_without_options_do_the_same() throws Exception {
    await(store.put(key("plain"), "value"));
    assertThat(await(store.get(key("plain"))).value()).contains("value");

    await(store.delete(key("plain")));

    assertThat(await(store.get(key("plain"))).value()).isEmpty();
  }

  @Test
  void a_value_expires() throws Exception {
    await(store.put(key("mortal"), "value", write().withTimeToLive(Duration.ofSeconds(2))));
    await(store.put(key("immortal"), "value", write()));

    long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
    while (await(store.get(key("mortal"), read())).value().isPresent()) {
      assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
      Thread.onSpinWait();
    }

    assertThat(await(store.get(key("immortal"), read())).value()).contains("value");
  }

  @Test
  void keys_and_values_are_kept_as_they_are() throws Exception {
    String odd = "a b/c'd\"e%f\\g;--\nh\u00e4\u4e2d\ud83d\ude00";
    String large = "x".repeat(100_000);
    await(store.put(key(odd), odd, write()));
    await(store.put(key("empty"), "", write()));
    await(store.put(key("large"), large, write()));

    assertThat(await(store.get(key(odd), read())).value()).contains(odd);
    assertThat(await(store.get(key("empty"), read())).value()).contains("");
    assertThat(await(store.get(key("large"), read())).value()).contains(large);
  }

  @Test
  void a_plain_loop_of_many_writes_loses_none() throws Exception {
    List<CompletableFuture<Tag>> writes = new ArrayList<>();
    for (int i = 0; i < MANY; i++) {
      writes.add(store.put(key("many-" + i), "value-" + i, write()));
    }
    for (CompletableFuture<Tag> write : writes) {
      await(write);
    }

    for (int i = 0; i < MANY; i += 137) {
      assertThat(await(store.get(key("many-" + i), read())).value()).contains("value-" + i);
    }
  }

  @Test
  void a_consistency_is_given_or_refused_at_the_call() throws Exception {
    for (Consistency each : Consistency.values()) {
      CompletableFuture<Tag> written;
      try {
        written = store.put(key("at-" + each), "value", WriteOptions.at(each));
      } catch (IllegalArgumentException e) {
        assertThat(e).hasMessageContaining(each.toString());
        continue;
      }
      try {
        await(written);
      } catch (OperationException e) {
        assertThat(e.getMessage()).isNotBlank();
      }
    }
  }

  @Test
  void a_missing_argument_is_named() {
    assertThatThrownBy(() -> store.get(null, read())).hasMessageContaining("key");
    assertThatThrownBy(() -> store.put(null, "value", write())).hasMessageContaining("key");
    assertThatThrownBy(() -> store.put(key("null"), null, write())).hasMessageContaining("value");
    assertThatThrownBy(() -> store.put(key("null"), "value", (WriteOptions) null))
        .hasMessageContaining("options");
    assertThatThrownBy(() -> store.put(key("null"), "value", (Duration) null))
        .hasMessageContaining("ttl");
    assertThatThrownBy(() -> store.delete(null, write())).hasMessageContaining("key");
  }

  @Test
  void a_closed_store_fails_at_once_and_may_be_closed_again() throws Exception {
    store.close();
    store.close();

    assertThatThrownBy(() -> await(store.put(key("closed"), "value", write())))
        .isNotInstanceOf(TimeoutException.class);
    assertThatThrownBy(() -> await(store.get(key("closed"), read())))
        .isNotInstanceOf(TimeoutException.class);
  }
}
