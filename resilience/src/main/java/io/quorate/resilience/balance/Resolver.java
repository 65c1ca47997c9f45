package io.quorate.resilience.balance;

import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Finds the replicas of a service: from DNS, a registry, a file, a membership. Pass it to {@link
 * LoadBalancer.Builder#resolver} to keep the balancer's replicas current.
 *
 * <pre>{@code
 * Resolver.dns("ranker.internal", 8080)
 * Resolver.of(registry::healthyInstances)
 * Resolver.of(() -> membership.view().present(), Member::id)
 * }</pre>
 *
 * @param <T> the type of targets
 */
@FunctionalInterface
public interface Resolver<T> {
  /**
   * Returns all current replicas. May block; the next call begins only after this one has returned.
   * After 30 s, or after the interval if that is longer, its thread is interrupted.
   *
   * <p>If it throws or returns no replica, the replicas stay unchanged: a failed discovery service
   * must not remove a healthy service.
   */
  Collection<Replica<T>> resolve() throws Exception;

  /**
   * Opens one client object for each target, such as a channel or a connection pool. The client is
   * opened when the target first appears, and is used for as long as the target is present. {@link
   * LoadBalancer.Builder#release} closes it afterwards.
   *
   * <p>A target whose client cannot be opened is left out, and retried with the next result.
   *
   * @param open opens the client of a target; may block
   */
  default <C> Resolver<C> connectedBy(Function<? super T, ? extends C> open) {
    return new ClientCachingResolver<>(this, open);
  }

  /** Uses the targets that {@code source} returns, each with weight 1. */
  static <T> Resolver<T> of(Supplier<? extends Collection<? extends T>> source) {
    return of(source, Function.identity());
  }

  /**
   * Extracts the targets with {@code target} from the result of {@code source}, without duplicates.
   */
  static <S, T> Resolver<T> of(
      Supplier<? extends Collection<? extends S>> source, Function<? super S, ? extends T> target) {
    return () -> {
      Collection<T> targets = new LinkedHashSet<>();
      source.get().forEach(each -> targets.add(target.apply(each)));
      return targets.stream().<Replica<T>>map(Replica::of).toList();
    };
  }

  /**
   * Uses the addresses of a host name, sorted by their bytes. If there are addresses of both
   * families, it uses the family that the JDK prefers, as a socket does: a server with two
   * addresses is one replica. The JDK caches the addresses for 30 s, unless the security property
   * {@code networkaddress.cache.ttl} is set.
   *
   * @param host a name, or an address as text
   * @param port 0 to 65535
   */
  static Resolver<InetSocketAddress> dns(String host, int port) {
    return new HostNameResolver(host, port, Optional.empty());
  }

  /** Uses the addresses of one family: {@code INET} or {@code INET6}. */
  static Resolver<InetSocketAddress> dns(String host, int port, StandardProtocolFamily family) {
    return new HostNameResolver(host, port, Optional.of(family));
  }
}
