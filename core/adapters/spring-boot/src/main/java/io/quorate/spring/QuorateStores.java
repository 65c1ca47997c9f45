package io.quorate.spring;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.util.List;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;

/**
 * Opens stores on all members of the cluster, separate from the stores of {@link Cluster}. A remote
 * client's {@code store("prices", ...)} is not this class's strong store {@code prices}.
 *
 * <p><b>Keep the existing beans that use this class.</b> A bean that is switched to {@link Cluster}
 * finds an empty store. Before you add a second bean of type {@code QuorumStore}, however it is
 * opened, open the existing store with {@code quorum(QuorumOptions.in(name), keys, values)}, so
 * that it keeps its name. The same holds for {@code EventualStore}.
 *
 * @deprecated Declare new stores with {@link Cluster#store}, {@code QuorumStore.open(cluster, ...)}
 *     and {@code EventualStore.open(cluster, ...)}.
 */
@Deprecated(since = "0.3.0")
public final class QuorateStores {
  private final MemberSettingsReconciler members;
  private final StoreOptions storeOptions;
  private final ListableBeanFactory beans;

  /** Null until a quorum store needs it. Guarded by this. */
  private PlacementStoreLocator placements;

  QuorateStores(
      MemberSettingsReconciler members, StoreOptions storeOptions, ListableBeanFactory beans) {
    this.members = members;
    this.storeOptions = storeOptions;
    this.beans = beans;
  }

  /** Opens a strongly consistent store, replicated on every member by Raft. */
  public <K, V> ConsistentStore<K, V> strong(String name, Codec<K> keys, Codec<V> values) {
    Cluster cluster = members.cluster();
    ConsistentStore<K, V> store =
        ConsistentStore.open(cluster.raft(), name, List.of(), keys, values, storeOptions);
    cluster.follow(store.node());
    return store;
  }

  /**
   * A store with three copies of each key, available while one of them is missing. An application
   * may have several, each declared as a bean. Keys move to members that are added later.
   *
   * <p>The nodes of a single store meet under the default name, those of several stores under the
   * name of each. When a running application gets its second store, open the first one by {@link
   * #quorum(QuorumOptions, Codec, Codec)} with {@code QuorumOptions.in(name)}, so that old and new
   * nodes still meet.
   */
  public <K, V> QuorumStore<K, V> quorum(String name, Codec<K> keys, Codec<V> values) {
    QuorumOptions options = QuorumOptions.in(name);
    return quorum(haveSeveral(QuorumStore.class) ? options.withName(name) : options, keys, values);
  }

  /** As {@link #quorum(String, Codec, Codec)}, with settings of your own. */
  public <K, V> QuorumStore<K, V> quorum(QuorumOptions options, Codec<K> keys, Codec<V> values) {
    PlacementRegister register = placements().register(options.local().directory());
    return QuorumStore.open(members.cluster(), options.name(), keys, values, options, register);
  }

  private synchronized PlacementStoreLocator placements() {
    if (placements == null) {
      placements =
          new PlacementStoreLocator(
              members, () -> strong(PlacementStoreLocator.GROUP, Codec.STRING, Codec.BYTES));
    }
    return placements;
  }

  /**
   * A store that answers from this node alone, and sends its writes to the other members soon. An
   * application may have several, under the same condition as {@linkplain #quorum(String, Codec,
   * Codec) quorum stores}.
   */
  public <K, V> EventualStore<K, V> eventual(String name, Codec<K> keys, Codec<V> values) {
    EventualOptions options = EventualOptions.in(name);
    return eventual(
        haveSeveral(EventualStore.class) ? options.withName(name) : options, keys, values);
  }

  /** As {@link #eventual(String, Codec, Codec)}, with settings of your own. */
  public <K, V> EventualStore<K, V> eventual(
      EventualOptions options, Codec<K> keys, Codec<V> values) {
    return EventualStore.open(members.cluster(), options.name(), keys, values, options);
  }

  /** Counts the declared beans, because the order in which they are created may differ by node. */
  private boolean haveSeveral(Class<?> store) {
    return BeanFactoryUtils.beanNamesForTypeIncludingAncestors(beans, store, true, false).length
        > 1;
  }
}
