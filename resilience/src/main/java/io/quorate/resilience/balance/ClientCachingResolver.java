package io.quorate.resilience.balance;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;

/** Opens and keeps a client for each target that another resolver returns. One call at a time. */
final class ClientCachingResolver<T, C> implements Resolver<C> {
  private final Resolver<T> targets;
  private final Function<? super T, ? extends C> open;
  private final CallbackFailureLog failures = new CallbackFailureLog("opening a client");
  private Map<T, C> opened = new HashMap<>();

  ClientCachingResolver(Resolver<T> targets, Function<? super T, ? extends C> open) {
    this.targets = targets;
    this.open = Objects.requireNonNull(open, "open");
  }

  @Override
  public Collection<Replica<C>> resolve() throws Exception {
    Map<T, C> current = new HashMap<>();
    List<Replica<C>> replicas = new ArrayList<>();
    List<Replica<T>> found = ResolverPoller.distinct(targets.resolve());
    // Sorted here, because a subset cannot sort clients without text.
    for (int i : Subset.order(found)) {
      Replica<T> replica = found.get(i);
      try {
        C client = opened.get(replica.target());
        if (client == null) {
          client = Objects.requireNonNull(open.apply(replica.target()), "client");
        }
        current.put(replica.target(), client);
        replicas.add(new Replica<>(client, replica.weight(), replica.zone()));
      } catch (RuntimeException e) {
        failures.add(e);
      }
    }
    if (!replicas.isEmpty()) {
      // The balancer ignores an empty result and keeps using its clients.
      opened = current;
    }
    return replicas;
  }

  @Override
  public String toString() {
    return targets.toString();
  }
}
