package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/** The library's own service: it uses every component, and records what was acknowledged. */
final class ShopApplication implements Application<Shop> {
  static final LifeOptions OPTIONS =
      LifeOptions.defaults().withLoad(Duration.ofMillis(200), 30).withAvailabilityCheck();

  private final Life life;
  private final ParcelsWorkload parcels;
  private final StoresWorkload stores;
  private final OrdersWorkload orders;
  private final LocksWorkload locks;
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
    this.models = new ModelsWorkload(life);
    this.training = Optional.of(new TrainingWorkload(life)).filter(any -> life.seed() % 4 == 1);
  }

  @Override
  public Shop open(Cluster cluster) {
    Shop shop = new Shop(cluster, life.seed(), life.version(cluster.environment().self()));
    locks.open(shop, end -> OrdersWorkload.read(shop, end));
    cluster.ready().thenRun(() -> orders.open(shop));
    cluster.ready().thenRun(() -> parcels.open(shop));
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
      case 1 -> parcels.work(shop);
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
    return CompletableFuture.allOf(
        stores.check(shop),
        orders.check(shop),
        shop.models.isPresent() ? models.check(shop) : CompletableFuture.allOf(),
        training.isPresent() ? training.get().check(shop.cluster) : CompletableFuture.allOf());
  }
}
