package io.quorate.examples.platform;

import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.resilience.CircuitBreaker;
import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Guard;
import io.quorate.resilience.StaleCache;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The users' profiles as a replica sees them: from the cache while they are fresh, from the feature
 * store otherwise, old ones if the store does not answer, and none rather than no prediction.
 */
final class Profiles {
  private static final Duration READ_TIMEOUT = Duration.ofMillis(45);
  private static final Duration FRESH = Duration.ofSeconds(5);

  /** A request waits for the store only if its user has not been seen for this long. */
  private static final Duration REFRESHED_IN_BACKGROUND = Duration.ofMinutes(1);

  private static final int MAX_USERS = 10_000;

  private final CircuitBreaker breaker =
      CircuitBreaker.create(
          "features",
          CircuitBreakerOptions.defaults()
              .withOpen(Duration.ofMillis(500), Duration.ofSeconds(5), 0.2));
  private final StaleCache<String, Profile> cache;

  Profiles(QuorumStore<String, byte[]> store) {
    // A profile from another region would come too late.
    ReadOptions local = ReadOptions.at(Consistency.LOCAL_QUORUM).withTimeout(READ_TIMEOUT);
    Guard guard = Guard.named("features").breaker(breaker).build();
    this.cache =
        StaleCache.create(
            new StaleCache.Options(
                FRESH,
                REFRESHED_IN_BACKGROUND,
                Duration.ofMinutes(10),
                READ_TIMEOUT,
                Duration.ofMillis(100),
                Duration.ofSeconds(1),
                MAX_USERS),
            user ->
                guard
                    .callAsync(attempt -> store.get(user, local))
                    .thenApply(
                        found -> found.value().map(Profile::decode).orElse(Profile.UNKNOWN)));
  }

  /** The profile of {@code user}; empty if there is none to be had. Never fails. */
  CompletableFuture<Optional<Profile>> of(String user) {
    return cache.value(user).thenApply(Optional::of).exceptionally(failure -> Optional.empty());
  }

  CircuitBreaker.State breaker() {
    return breaker.state();
  }

  StaleCache.Stats stats() {
    return cache.stats();
  }
}
