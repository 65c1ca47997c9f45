package io.quorate.bucket4j;

import io.github.bucket4j.Bandwidth;
import io.github.bucket4j.distributed.ExpirationAfterWriteStrategy;
import io.github.bucket4j.distributed.remote.RemoteBucketState;
import io.github.bucket4j.distributed.serialization.SerializationHandle;
import java.time.Duration;

/**
 * Deletes a full bucket soon if a new one would have as many tokens. Otherwise, the deletion takes
 * tokens away: a client that calls rarely would never pass a bucket that begins empty.
 */
final class IdleExpiration implements ExpirationAfterWriteStrategy {
  private static final ExpirationAfterWriteStrategy SOON =
      ExpirationAfterWriteStrategy.basedOnTimeForRefillingBucketUpToMax(Duration.ofSeconds(10));
  private static final ExpirationAfterWriteStrategy LATE =
      ExpirationAfterWriteStrategy.basedOnTimeForRefillingBucketUpToMax(Duration.ofDays(30));

  @Override
  public long calculateTimeToLiveMillis(RemoteBucketState state, long nowNanos) {
    return (isReplaceable(state) ? SOON : LATE).calculateTimeToLiveMillis(state, nowNanos);
  }

  private static boolean isReplaceable(RemoteBucketState state) {
    for (Bandwidth limit : state.getConfiguration().getBandwidths()) {
      if (limit.isUseAdaptiveInitialTokens()
          || limit.getInitialTokens() < Math.max(limit.getCapacity(), state.getAvailableTokens())) {
        return false;
      }
    }
    return true;
  }

  @Override
  public SerializationHandle<ExpirationAfterWriteStrategy> getSerializationHandle() {
    throw new UnsupportedOperationException("the expiration is computed here and never sent");
  }
}
