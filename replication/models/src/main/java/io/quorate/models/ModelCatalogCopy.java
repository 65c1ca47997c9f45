package io.quorate.models;

import io.quorate.core.RefusedException;
import io.quorate.models.core.ModelEntry;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * This process's copy of the catalog, which other replicas can read in pages. Owned by the scope.
 */
final class ModelCatalogCopy {
  private static final int PAGE_MODELS = 200;

  private final long process;
  private final List<Runnable> listeners = new ArrayList<>();
  private final SortedMap<String, ModelListing> listings = new TreeMap<>();

  /** The name of each model, by the number of its last change. */
  private final TreeMap<Long, String> changes = new TreeMap<>();

  private long sequence;
  private boolean isKnown;
  private boolean isCurrent;

  ModelCatalogCopy(long process) {
    this.process = process;
  }

  void listen(Runnable listener) {
    listeners.add(listener);
  }

  Collection<ModelListing> listings() {
    return listings.values();
  }

  List<ModelEntry> entries() {
    return listings.values().stream().map(ModelListing::entry).toList();
  }

  Optional<ModelListing> find(String name) {
    return Optional.ofNullable(listings.get(name));
  }

  /** Returns whether the copy has all models, as of some time. */
  boolean isKnown() {
    return isKnown;
  }

  /** Returns whether the copy has come from the cluster since this process started. */
  boolean isCurrent() {
    return isCurrent;
  }

  /**
   * Adds or replaces models. Only a deleted entry removes a model, so members that have lost their
   * data take nothing from a running replica.
   *
   * @param completes true if the copy now has all models
   * @param fromCluster false for a file or another replica, which may be out of date
   * @return true if anything has changed
   */
  boolean adopt(List<ModelListing> next, boolean completes, boolean fromCluster) {
    List<ModelListing> changed =
        next.stream()
            .filter(listing ->
                find(listing.name())
                    .map(own ->
                        fromCluster ? !own.equals(listing) : own.revision() < listing.revision())
                    .orElse(true))
            .toList();
    changes
        .values()
        .removeAll(changed.stream().map(ModelListing::name).collect(Collectors.toSet()));
    for (ModelListing listing : changed) {
      listings.put(listing.name(), listing);
      changes.put(++sequence, listing.name());
    }
    boolean isNews = !changed.isEmpty() || (completes && (!isKnown || (fromCluster && !isCurrent)));
    isKnown |= completes;
    isCurrent |= completes && fromCluster;
    if (isNews) {
      listeners.forEach(Runnable::run);
    }
    return isNews;
  }

  RegistryMessage.Cursor cursor() {
    return new RegistryMessage.Cursor(process, sequence);
  }

  /** The next changes after a cursor; the first ones if the cursor is of another process. */
  RegistryMessage.Page pageAfter(RegistryMessage.Cursor cursor) {
    if (!isKnown) {
      throw new RefusedException("the node has not read the list of models yet");
    }
    List<Map.Entry<Long, String>> page =
        changes
            .tailMap(cursor.process() == process ? cursor.sequence() : 0, false)
            .entrySet()
            .stream()
            .limit(PAGE_MODELS)
            .toList();
    long last = page.isEmpty() ? sequence : page.get(page.size() - 1).getKey();
    return new RegistryMessage.Page(
        new RegistryMessage.Cursor(process, last),
        last == sequence,
        page.stream().map(change -> listings.get(change.getValue())).toList());
  }
}
