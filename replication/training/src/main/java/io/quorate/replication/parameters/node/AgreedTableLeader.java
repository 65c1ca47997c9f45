package io.quorate.replication.parameters.node;

import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * The node that leads the tables of a job in a cluster: the one that has announced the highest
 * term. The agreed value has a version byte of 1, the term (varint) and the node (text).
 * Thread-safe.
 */
final class AgreedTableLeader implements Supplier<Optional<NodeId>> {
  private static final int VERSION = 1;
  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(100_000_000L, 1_000_000_000L);

  private record Term(long number, NodeId leader) {
    static Term decode(byte[] bytes) {
      ByteReader in = new ByteReader(bytes);
      in.expectVersion(VERSION, "leader of tables");
      return new Term(in.varint(), NodeId.of(in.text()));
    }
  }

  private final AgreedValue<byte[]> value;

  /** Null until a leader is known. Guarded by this. */
  private Term newest;

  AgreedTableLeader(AgreedValue<byte[]> value) {
    this.value = value;
  }

  /** Follows the value until the result is closed. */
  Registration follow(Scope scope) {
    BackgroundFailureLogger.watch(
        scope, "read the leader of tables", scope.repeat(this::read, INSISTING));
    return value.watch(this::take);
  }

  private synchronized void take(byte[] bytes) {
    Term term = Term.decode(bytes);
    if (newest == null || term.number >= newest.number) {
      newest = term;
    }
  }

  @Override
  public synchronized Optional<NodeId> get() {
    return Optional.ofNullable(newest).map(Term::leader);
  }

  /**
   * Names {@code self} as the leader.
   *
   * @param trains if true, a later term keeps its leader. A node that only serves has no election,
   *     and takes over from any leader
   */
  CompletableFuture<Void> announce(Scope scope, long term, NodeId self, boolean trains) {
    Term own = new Term(term, self);
    CompletableFuture<Void> announced =
        scope.repeat(
            () -> value.read().thenCompose(found -> replace(found, own, trains)), INSISTING);
    BackgroundFailureLogger.watch(scope, "announce the leader of tables", announced);
    return announced;
  }

  /** Reads the value, which also brings {@link #get} up to date. */
  CompletableFuture<Optional<AgreedValue.Version<byte[]>>> read() {
    return value
        .read()
        .thenApply(found -> {
          found.ifPresent(its -> take(its.value()));
          return found;
        });
  }

  static Optional<NodeId> leaderIn(Optional<AgreedValue.Version<byte[]>> found) {
    return found.map(its -> Term.decode(its.value()).leader);
  }

  /**
   * Names {@code self} within the term of {@code found}; is refused after any later announcement.
   */
  CompletableFuture<Void> succeed(Optional<AgreedValue.Version<byte[]>> found, NodeId self) {
    return replace(found, new Term(0, self), false);
  }

  private CompletableFuture<Void> replace(
      Optional<AgreedValue.Version<byte[]>> found, Term own, boolean trains) {
    long last = found.map(its -> Term.decode(its.value()).number).orElse(0L);
    if (trains && last > own.number) {
      return CompletableFuture.completedFuture(null);
    }
    byte[] bytes =
        new ByteWriter()
            .int8(VERSION)
            .varint(Math.max(last, own.number))
            .text(own.leader.value())
            .toByteArray();

    return value
        .compareAndSet(found.map(AgreedValue.Version::version).orElse(0L), bytes)
        .thenAccept(replaced -> {
          if (!replaced) {
            throw new RefusedException("another node has announced a term");
          }
        });
  }
}
