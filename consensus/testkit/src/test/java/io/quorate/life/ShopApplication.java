package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/**
 * The library's own service: it uses every component, and records what was acknowledged.
 *
 * <p>Some jobs fail, some models cannot be loaded, and a client loses its rights. The key-value
 * stores are compared with a model of their puts and deletes.
 *
 * <p>A forced recovery excuses a strong put only if the survivor's disk lacks it. After {@code
 * restore --replace}, all newer writes must be gone. An archive may lack a weak put only if the
 * backup has named every node that stored it. Weak deletes and updates of the merging store cannot
 * be found on a disk, so a lost disk excuses those that repair may not have spread yet. The restore
 * of such an archive excuses all earlier ones.
 *
 * <p>On three or more nodes, a quorum put must survive the loss of one disk. If two disks are lost,
 * the put is excused in two cases: no remaining disk has it, or the nodes have changed since it
 * began. The second case exists because a former replica keeps a copy that it never serves. Two
 * lost disks excuse all earlier quorum deletes.
 */
final class ShopApplication implements Application<Shop> {
  static final LifeOptions OPTIONS =
      LifeOptions.defaults().withLoad(Duration.ofMillis(200), 30).withAvailabilityCheck();

  private final Life life;
  private final ParcelsWorkload parcels;
  private final StoresWorkload stores;
  private final OrdersWorkload orders;
  private final LocksWorkload locks;
  private final WatchesWorkload watches;
  private final ModelsWorkload models;

  /** Present in one of four lives. */
  private final Optional<TrainingWorkload> training;

  /** Present in one of four lives. */
  private final Optional<PartnerWorkload> partner;

  static ClusterLife<Shop> lives() {
    return ClusterLife.of(ShopApplication::new).with(OPTIONS);
  }

  ShopApplication(Life life) {
    this.life = life;
    this.stores = new StoresWorkload(life);
    this.orders = new OrdersWorkload(life);
    this.parcels = new ParcelsWorkload(life);
    this.partner =
        Optional.of(new PartnerWorkload(life, orders::nextOrder))
            .filter(any -> life.seed() % 4 == 3);
    this.locks = new LocksWorkload(life);
    this.watches = new WatchesWorkload(life);
    this.models = new ModelsWorkload(life);
    this.training = Optional.of(new TrainingWorkload(life)).filter(any -> life.seed() % 4 == 1);
  }

  @Override
  public Shop open(Cluster cluster) {
    Shop shop = new Shop(cluster, life.seed(), life.version(cluster.environment().self()));
    locks.open(shop, end -> OrdersWorkload.read(shop, end));
    cluster.ready().thenRun(() -> orders.open(shop));
    cluster.ready().thenRun(() -> parcels.open(shop));
    watches.work(shop);
    partner.ifPresent(client -> client.open(cluster.environment()));
    training.ifPresent(job -> job.open(cluster));
    return shop;
  }

  @Override
  public boolean openOptional(Shop shop) {
    shop.openQuorum(Shop.OPTIONAL);
    if (life.seed() % 4 == 0) {
      shop.openStock();
    }
    return true;
  }

  @Override
  public Optional<String> abandonOptional() {
    stores.clear(Shop.OPTIONAL);
    return Optional.of("quorum/" + Shop.OPTIONAL);
  }

  @Override
  public CompletableFuture<Integer> grow(Shop shop, RandomGenerator random) {
    return stores.grow(shop, random);
  }

  @Override
  public CompletableFuture<?> checkRestored(Shop restored, long backupNanos) {
    return CompletableFuture.allOf(
        stores.checkRestored(restored, backupNanos),
        parcels.checkRestored(restored),
        restored.models.isPresent() ? models.probe(restored) : CompletableFuture.allOf());
  }

  @Override
  public CompletableFuture<?> work(Shop shop, RandomGenerator random) {
    partner.ifPresent(client -> client.work(shop, random));
    return switch (random.nextInt(shop.models.isPresent() ? 12 : 10)) {
      case 10, 11 -> models.work(shop, random);
      case 0 -> locks.work(shop);
      case 1 -> CompletableFuture.allOf(parcels.work(shop), watches.work(shop));
      case 2, 3 -> orders.work(shop, random);
      default -> stores.work(shop, random);
    };
  }

  @Override
  public CompletableFuture<?> probe(Shop shop, RandomGenerator random) {
    return CompletableFuture.allOf(
        stores.probe(shop),
        orders.probe(shop),
        shop.models.isPresent() ? models.probe(shop) : CompletableFuture.allOf());
  }

  @Override
  public CompletableFuture<?> check(Shop shop) {
    locks.check();
    watches.check(shop);
    return CompletableFuture.allOf(
        stores.check(shop),
        orders.check(shop),
        shop.models.isPresent() ? models.check(shop) : CompletableFuture.allOf(),
        training.isPresent() ? training.get().check(shop.cluster) : CompletableFuture.allOf());
  }
}
