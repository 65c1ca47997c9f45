package io.quorate.replication.cluster;

import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.sortedMap;
import static io.quorate.core.codec.format.Formats.versioned;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.AgreedValue;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.maintenance.StoreDefinition;
import java.util.Arrays;
import java.util.Collections;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * The options with which an application has last opened a store. They are an agreed value, so that
 * nodes can maintain the store without the application.
 *
 * <pre>
 * int8 version 1 | text directory | varint count | (text name | int64 value)*
 * </pre>
 *
 * @param numbers the options by name; a reader ignores names that it does not know
 */
public record SharedOptions(String directory, SortedMap<String, Long> numbers) {
  /** The option of a store that a restore has created, and no application has opened. */
  public static final String RESTORED = "restored";

  private static final Codec<SharedOptions> FORMAT =
      versioned(
          1,
          "options of a store",
          record(lookup(), SharedOptions.class, TEXT, sortedMap("options", 9, TEXT, INT64)));
  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(200_000_000L, 30_000_000_000L);

  public SharedOptions {
    numbers = Collections.unmodifiableSortedMap(new TreeMap<>(numbers));
  }

  /** Options that state only a directory. */
  public static SharedOptions in(String directory) {
    return new SharedOptions(directory, new TreeMap<>());
  }

  /** Reads the options of a store. A store that has shared none gets its first directory. */
  public static CompletableFuture<SharedOptions> read(
      ClusterNode cluster, String valueName, Spec spec) {
    return cluster
        .agreed(valueName)
        .read()
        .thenApply(found ->
            found
                .map(version -> decode(version.value()))
                .orElseGet(() -> in(spec.directories().get(0))));
  }

  /** Reads the options of a store, and completes with its definition for a backup. */
  public static CompletableFuture<Optional<StoreDefinition>> define(
      ClusterNode cluster, String valueName, Spec spec) {
    return read(cluster, valueName, spec)
        .thenApply(shared -> shared.with(RESTORED, 1).encode())
        .thenApply(options -> Optional.of(new StoreDefinition(spec, valueName, options)));
  }

  public SharedOptions with(String name, long value) {
    SortedMap<String, Long> next = new TreeMap<>(numbers);
    next.put(name, value);
    return new SharedOptions(directory, next);
  }

  public long get(String name, long otherwise) {
    return numbers.getOrDefault(name, otherwise);
  }

  public byte[] encode() {
    return FORMAT.encode(this);
  }

  public static SharedOptions decode(byte[] bytes) {
    return FORMAT.read(new ByteReader(bytes));
  }

  /** Stores these options in the background, until that succeeds or {@code scope} closes. */
  public void publish(ClusterNode cluster, String valueName, Scope scope) {
    publish(cluster, valueName, scope, former -> this);
  }

  /** As the other method, but stores the result of {@code merge} if there are former options. */
  public void publish(
      ClusterNode cluster, String valueName, Scope scope, UnaryOperator<SharedOptions> merge) {
    BackgroundFailureLogger.watch(
        scope, "share the options", store(cluster, valueName, scope, merge));
  }

  /**
   * Completes with true if no node has stored options before, which means that the store is new.
   */
  CompletableFuture<Boolean> store(
      ClusterNode cluster, String valueName, Scope scope, UnaryOperator<SharedOptions> merge) {
    AgreedValue<byte[]> value = cluster.agreed(valueName);

    Supplier<CompletableFuture<Boolean>> attempt =
        () ->
            cluster
                .listedNodes()
                .thenCompose(declared -> value.read())
                .thenCompose(
                    // A lost race leaves the options of another node, which are as recent.
                    found -> {
                      byte[] bytes =
                          found.map(its -> merge.apply(decode(its.value()))).orElse(this).encode();
                      return scope.isClosed()
                              || found.filter(its -> Arrays.equals(its.value(), bytes)).isPresent()
                          ? CompletableFuture.completedFuture(false)
                          : value
                              .compareAndSet(
                                  found.map(AgreedValue.Version::version).orElse(0L), bytes)
                              .thenApply(stored -> stored && found.isEmpty());
                    });
    return scope.repeat(attempt, INSISTING);
  }
}
