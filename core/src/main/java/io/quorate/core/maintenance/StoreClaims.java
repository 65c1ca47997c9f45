package io.quorate.core.maintenance;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.Registration;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.future.FutureCombinators;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * Gives each store of a node to either the application or the cluster's maintenance. The
 * application has priority: its claim closes a maintained instance. Thread-safe.
 */
public final class StoreClaims {
  private final Map<ComponentId, Slot> slots = new ConcurrentSkipListMap<>();

  private volatile Optional<CatalogAccess> catalog = Optional.empty();

  /** The users of one store. Guarded by its lock. */
  private static final class Slot {
    final ReentrantLock lock = new ReentrantLock();
    final AtomicInteger claims = new AtomicInteger();

    /** The directories of the last maintained instance. */
    volatile List<String> directories = List.of();

    /** The generation of the store that the lock's holder is opening for maintenance; else 0. */
    long opening;

    Optional<Lifecycle> maintained = Optional.empty();

    /** Completes when the last maintained instance has released its files. */
    CompletableFuture<Void> released = CompletableFuture.allOf();

    <T> T locked(Supplier<T> work) {
      lock.lock();
      try {
        return work.get();
      } finally {
        lock.unlock();
      }
    }
  }

  /**
   * The right to open a store.
   *
   * @param free completes when the files are free. A store that opens its services at once must
   *     close those of a maintained instance before {@code shutdown} returns
   * @param end ends the claim; close it when the store has released its files
   */
  public record Claim(boolean isForMaintenance, CompletableFuture<Void> free, Registration end) {
    /** Runs {@code opening}, and ends this claim if that throws. */
    public <T> T during(Supplier<T> opening) {
      try {
        return opening.get();
      } catch (RuntimeException e) {
        end.close();
        throw e;
      }
    }

    /** Runs {@code opening} once the files are free, and ends this claim if that fails. */
    public <T> CompletableFuture<T> whenFree(Supplier<CompletableFuture<T>> opening) {
      CompletableFuture<T> result = new CompletableFuture<>();
      (free.isDone() ? during(opening) : free.thenCompose(done -> opening.get()))
          .whenComplete((opened, failure) -> {
            if (failure != null) {
              end.close();
            }
            FutureCombinators.settle(result, opened, failure);
          });
      return result;
    }
  }

  private StoreClaims() {}

  public static StoreClaims of(Environment environment) {
    return environment.shared(StoreClaims.class, StoreClaims::new);
  }

  /** Connects the stores of this node to the catalog of its cluster. */
  public void useCatalog(CatalogAccess catalog) {
    this.catalog = Optional.of(catalog);
  }

  /** Empty on a node without a cluster. */
  public Optional<CatalogAccess> catalog() {
    return catalog;
  }

  private Slot slotOf(ComponentId id) {
    return slots.computeIfAbsent(id, first -> new Slot());
  }

  /** Claims a store before it opens any file or service. */
  public Claim claim(ComponentId id) {
    Slot slot = slotOf(id);
    return slot.locked(() -> {
      if (slot.opening > 0) {
        return new Claim(true, slot.released, () -> {});
      }
      slot.claims.incrementAndGet();
      AtomicBoolean ended = new AtomicBoolean();
      return new Claim(
          false, endMaintenance(id), () -> slot.claims.addAndGet(ended.getAndSet(true) ? 0 : -1));
    });
  }

  /**
   * As {@link #claim(ComponentId)}, and claims the stores that had this directory under other
   * names.
   */
  public Claim claim(ComponentId id, String directory) {
    Claim own = claim(id);
    if (own.isForMaintenance()) {
      return own;
    }
    List<Claim> all = new ArrayList<>(List.of(own));
    slots.forEach((other, slot) -> {
      if (!other.equals(id) && slot.directories.contains(directory)) {
        all.add(claim(other));
      }
    });
    return new Claim(
        false,
        FutureCombinators.each(all, Claim::free),
        () -> all.forEach(each -> each.end().close()));
  }

  /** Returns whether the application has claimed the store. Never blocks. */
  public boolean isClaimed(ComponentId id) {
    Slot slot = slots.get(id);
    return slot != null && slot.claims.get() > 0;
  }

  /** Opens a store for maintenance; empty if it is claimed, maintained or still closing. */
  public Optional<Lifecycle> maintain(
      ComponentId id, Catalog.Entry entry, Supplier<Lifecycle> opening) {
    Slot slot = slotOf(id);
    return slot.locked(() -> {
      if (slot.claims.get() > 0 || slot.maintained.isPresent() || !slot.released.isDone()) {
        return Optional.empty();
      }
      slot.directories = entry.spec().directories();
      slot.opening = entry.generation();
      try {
        slot.maintained = Optional.of(opening.get());
      } finally {
        slot.opening = 0;
      }
      return slot.maintained;
    });
  }

  /** The generation of {@code id}, if the calling thread is inside {@link #maintain} for it. */
  public OptionalLong openingForMaintenance(ComponentId id) {
    Slot slot = slots.get(id);
    return slot != null && slot.lock.isHeldByCurrentThread() && slot.opening > 0
        ? OptionalLong.of(slot.opening)
        : OptionalLong.empty();
  }

  /** Closes the maintained instance, if any. Completes when it has released its files. */
  public CompletableFuture<Void> endMaintenance(ComponentId id) {
    Slot slot = slotOf(id);
    return slot.locked(() -> {
      if (slot.maintained.isPresent()) {
        Lifecycle store = slot.maintained.get();
        slot.maintained = Optional.empty();
        slot.released = store.shutdown().exceptionally(reportedByItsStatus -> null);
      }
      return slot.released;
    });
  }
}
