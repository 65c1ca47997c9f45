package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.catalog.Catalog.Entry;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;

/** The transitions of a catalog entry. Pure. */
final class CatalogTransitions {
  private CatalogTransitions() {}

  /**
   * The entry after {@code node} has opened the component. A node that opens a component while it
   * is being dropped becomes a holder again, so that it deletes the new files too.
   */
  static Entry declared(Optional<Entry> stored, Spec spec, NodeId node) {
    if (stored.isEmpty()
        || stored.get().phase() == Phase.DROPPED && !stored.get().holders().contains(node)) {
      return new Entry(nextGeneration(stored), spec, Phase.CREATING, new TreeSet<>(List.of(node)));
    }
    Entry entry = stored.get();
    return hasOtherFormat(entry, spec)
        ? entry
        : held(
            new Entry(
                entry.generation(), merged(entry.spec(), spec), entry.phase(), entry.holders()),
            List.of(node));
  }

  /**
   * The reason why a component with {@code spec} cannot use its {@linkplain #declared declared}
   * entry.
   */
  static Optional<String> refusal(ComponentId id, Spec spec, Entry entry) {
    if (entry.phase().isDropped()) {
      return Optional.of(
          id
              + " was dropped; its name is free once "
              + entry.holders()
              + " have deleted its files or are removed");
    }
    return hasOtherFormat(entry, spec)
        ? Optional.of(
            id
                + " has the format "
                + Text.quote(entry.spec().format())
                + ", but was opened with "
                + Text.quote(spec.format())
                + "; drop it, or use another name")
        : Optional.empty();
  }

  private static boolean hasOtherFormat(Entry entry, Spec spec) {
    String format = entry.spec().format();
    return !format.isEmpty() && !spec.format().isEmpty() && !format.equals(spec.format());
  }

  /** Nodes may keep one component in different directories. */
  private static Spec merged(Spec stored, Spec stated) {
    return new Spec(
        stated.data(),
        stored.format().isEmpty() ? stated.format() : stored.format(),
        Stream.concat(stored.directories().stream(), stated.directories().stream()).toList(),
        Stream.concat(stored.values().stream(), stated.values().stream()).toList());
  }

  /**
   * The entry of a component that is older than its entry, so that any of {@code nodes} may hold
   * it.
   */
  static Entry imported(Optional<Entry> stored, ComponentId id, Collection<NodeId> nodes) {
    return stored
        .filter(entry -> entry.phase() != Phase.DROPPED)
        .map(CatalogTransitions::activated)
        .orElseGet(() ->
            new Entry(
                nextGeneration(stored),
                LegacyComponentLayout.specOf(id),
                Phase.ACTIVE,
                new TreeSet<>(nodes)));
  }

  private static long nextGeneration(Optional<Entry> stored) {
    return stored.map(Entry::generation).orElse(0L) + 1;
  }

  static Entry activated(Entry entry) {
    return entry.phase() == Phase.CREATING ? in(Phase.ACTIVE, entry) : entry;
  }

  static Entry dropping(Entry entry) {
    return entry.phase().isDropped() ? entry : in(Phase.DROPPING, entry);
  }

  static Entry in(Phase phase, Entry entry) {
    return new Entry(entry.generation(), entry.spec(), phase, entry.holders());
  }

  static Entry held(Entry entry, Collection<NodeId> nodes) {
    SortedSet<NodeId> holders = new TreeSet<>(entry.holders());
    holders.addAll(nodes);
    return new Entry(entry.generation(), entry.spec(), entry.phase(), holders);
  }

  static Entry released(Entry entry, Collection<NodeId> nodes) {
    return new Entry(
        entry.generation(),
        entry.spec(),
        entry.phase(),
        new TreeSet<>(NodeListState.without(entry.holders(), nodes)));
  }
}
