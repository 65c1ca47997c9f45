package io.quorate.bucket4j;

import io.github.bucket4j.TimeoutException;
import io.github.bucket4j.distributed.proxy.ClientSideConfig;
import io.github.bucket4j.distributed.proxy.generic.compare_and_swap.AbstractCompareAndSwapBasedProxyManager;
import io.github.bucket4j.distributed.proxy.generic.compare_and_swap.AsyncCompareAndSwapOperation;
import io.github.bucket4j.distributed.proxy.generic.compare_and_swap.CompareAndSwapOperation;
import io.github.bucket4j.distributed.remote.CommandResult;
import io.github.bucket4j.distributed.remote.RemoteBucketState;
import io.github.bucket4j.distributed.remote.Request;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;

/**
 * Stores Bucket4j's buckets in the application's own cluster, so that all nodes share one limit for
 * each key. Needs no database.
 *
 * <p>Concurrent calls of one node for one key share a write. By default, a bucket is deleted some
 * seconds after it is full again, so that keys such as user names do not accumulate. Thread-safe.
 *
 * <p>A bucket is deleted ten seconds after it is full, or after 30 days if a new bucket would start
 * with fewer tokens ({@code initialTokens}, {@code forceAddTokens}). Refills use the nodes' wall
 * clocks. After a call on a node whose clock is ahead, the bucket gets no tokens until the other
 * clocks have caught up. A call that exceeds its request timeout throws Bucket4j's {@code
 * TimeoutException}, and may still consume its tokens.
 */
public final class QuorateProxyManager extends AbstractCompareAndSwapBasedProxyManager<String> {
  private final ConsistentStore<String, byte[]> buckets;
  private final BucketCallBatcher batches;

  /** Keeps the buckets in the store {@code bucket4j} of {@code coordination}. */
  public QuorateProxyManager(Coordination coordination) {
    this(
        coordination,
        ClientSideConfig.getDefault().withExpirationAfterWriteStrategy(new IdleExpiration()));
  }

  /** As above, with other settings; without an expiration, buckets are kept for ever. */
  public QuorateProxyManager(Coordination coordination, ClientSideConfig config) {
    super(config);
    this.buckets = coordination.store("bucket4j", Codec.STRING, Codec.BYTES);
    this.batches = new BucketCallBatcher(super::executeAsync, buckets.environment());
  }

  @Override
  public <T> CommandResult<T> execute(String key, Request<T> request) {
    return join(executeAsync(key, request));
  }

  @Override
  public <T> CompletableFuture<CommandResult<T>> executeAsync(String key, Request<T> request) {
    return withRequestTimeout(key, batches.add(key, request));
  }

  private <T> CompletableFuture<T> withRequestTimeout(String key, CompletableFuture<T> answer) {
    return getClientSideConfig()
        .getRequestTimeoutNanos()
        .map(nanos -> within(nanos, key, answer))
        .orElse(answer);
  }

  private <T> CompletableFuture<T> within(long nanos, String key, CompletableFuture<T> answer) {
    return answer
        .orTimeout(nanos, TimeUnit.NANOSECONDS)
        .exceptionallyAsync(
            failure -> {
              if (failure instanceof java.util.concurrent.TimeoutException) {
                throw new TimeoutException(
                    "bucket " + key + ": no answer within " + Duration.ofNanos(nanos),
                    nanos,
                    nanos);
              }
              throw failure instanceof CompletionException wrapped
                  ? wrapped
                  : new CompletionException(failure);
            },
            batches::callBack);
  }

  @Override
  protected CompareAndSwapOperation beginCompareAndSwapOperation(String key) {
    throw new AssertionError("all calls use the asynchronous operation");
  }

  private static <T> T join(CompletableFuture<T> answer) {
    try {
      return answer.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  @Override
  protected AsyncCompareAndSwapOperation beginAsyncCompareAndSwapOperation(String key) {
    return new Swap(key);
  }

  @Override
  public void removeProxy(String key) {
    join(removeAsync(key));
  }

  @Override
  protected CompletableFuture<Void> removeAsync(String key) {
    CompletableFuture<Void> removed = buckets.delete(key).thenApply(version -> null);
    return withRequestTimeout(key, removed);
  }

  @Override
  public boolean isAsyncModeSupported() {
    return true;
  }

  @Override
  public boolean isExpireAfterWriteSupported() {
    return true;
  }

  /** Replaces the state of a bucket if no other node has changed it since it was read. */
  private final class Swap implements AsyncCompareAndSwapOperation {
    private final String key;
    private volatile long version;

    Swap(String key) {
      this.key = key;
    }

    @Override
    public CompletableFuture<Optional<byte[]>> getStateData(Optional<Long> timeoutNanos) {
      return buckets
          .get(key)
          .thenApply(found -> {
            version = found.map(Versioned::version).orElse(0L);
            return found.map(Versioned::value);
          });
    }

    @Override
    public CompletableFuture<Boolean> compareAndSwap(
        byte[] before, byte[] after, RemoteBucketState state, Optional<Long> timeoutNanos) {
      Optional<Duration> ttl =
          getClientSideConfig()
              .getExpirationAfterWriteStrategy()
              .map(strategy -> strategy.calculateTimeToLiveMillis(state, currentTimeNanos()))
              .filter(millis -> millis > 0)
              .map(Duration::ofMillis);
      CompletableFuture<Optional<Long>> written =
          version == 0
              ? ttl.map(time -> buckets.putIfAbsent(key, after, time))
                  .orElseGet(() -> buckets.putIfAbsent(key, after))
              : ttl.map(time -> buckets.compareAndSet(key, version, after, time))
                  .orElseGet(() -> buckets.compareAndSet(key, version, after));
      return written.thenApply(Optional::isPresent);
    }
  }
}
