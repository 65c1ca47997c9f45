package io.quorate.examples.platform;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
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
import java.util.function.Function;

/**
 * The users' profiles as a replica sees them: from the cache while they are fresh, from the feature
 * store otherwise, old ones if the store does not answer, and none rather than no prediction.
 */
final class Profiles {
  private static final String SERVICE = "profiles";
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

  static Profiles in(QuorumStore<String, byte[]> store) {
    // A profile from another region would come too late.
    ReadOptions local = ReadOptions.at(Consistency.LOCAL_QUORUM).withTimeout(READ_TIMEOUT);
    return new Profiles(
        user ->
            store
                .get(user, local)
                .thenApply(found -> found.value().map(Profile::decode).orElse(Profile.UNKNOWN)));
  }

  /** The profiles of a remote replica, which asks a member that {@linkplain #offer offers} them. */
  static Profiles through(Environment replica, NodeId member) {
    Endpoint endpoint = replica.transport().open(SERVICE, replica.eventLoop(SERVICE), Handler.NONE);
    return new Profiles(
        user ->
            endpoint
                .request(member, Codec.STRING.encode(user), READ_TIMEOUT)
                .thenApply(Profile::decode));
  }

  /** Answers the requests of remote replicas. */
  void offer(Environment member) {
    Handler handler =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            of(Codec.STRING.decode(request.payload()))
                .thenAccept(
                    found ->
                        found.ifPresentOrElse(
                            profile -> request.respond(profile.encode()),
                            () -> request.refuse("the feature store does not answer")));
          }
        };
    member.transport().open(SERVICE, member.eventLoop(SERVICE), handler);
  }

  private Profiles(Function<String, CompletableFuture<Profile>> source) {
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
            user -> guard.callAsync(attempt -> source.apply(user)));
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
