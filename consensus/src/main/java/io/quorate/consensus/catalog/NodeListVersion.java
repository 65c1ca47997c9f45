package io.quorate.consensus.catalog;

import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.list;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.versioned;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * A version of the membership, or the progress towards it.
 *
 * @param number increases with each change
 * @param components the components that use the nodes, or the component that has the problem
 * @param problem the reason why a component does not follow yet; empty if there is none
 */
public record NodeListVersion(
    long number, SortedSet<NodeId> nodes, SortedSet<String> components, String problem) {
  /** The key of the nodes that the components should use. */
  public static final String LIST = "list";

  /** The key of the nodes that the components use. */
  public static final String FOLLOWED = "followed";

  /** The key of the last problem of a component. */
  public static final String PROBLEM = "problem";

  /** The key of the group's voters when the list began: as many vote from then on. */
  public static final String INITIAL_MEMBERS = "founders";

  /** The key of the successors in a replacement, while the old nodes still take part. */
  public static final String SUCCESSORS = "successors";

  /** The key of a request to the leader for the first list. */
  public static final String REQUEST = "request";

  /**
   * {@code int8 version | varint number | varint nodes | texts | varint components | texts | text
   * problem}.
   */
  public static final Codec<NodeListVersion> CODEC = describe();

  public NodeListVersion {
    nodes = Collections.unmodifiableSortedSet(new TreeSet<>(nodes));
    components = Collections.unmodifiableSortedSet(new TreeSet<>(components));
  }

  public static NodeListVersion of(long number, Collection<NodeId> nodes) {
    return new NodeListVersion(number, new TreeSet<>(nodes), new TreeSet<>(), "");
  }

  public static NodeListVersion ofProblem(long number, String component, String problem) {
    return new NodeListVersion(number, new TreeSet<>(), new TreeSet<>(List.of(component)), problem);
  }

  public NodeListVersion withComponents(Collection<String> names) {
    return new NodeListVersion(number, nodes, new TreeSet<>(names), problem);
  }

  /** Returns whether the components called {@code names} use version {@code least} or later. */
  public boolean covers(long least, Collection<String> names) {
    return number >= least && components.containsAll(names);
  }

  private static Codec<NodeListVersion> describe() {
    Codec<NodeId> node = field((out, id) -> out.text(id.value()), in -> NodeId.of(in.text()));
    Codec<?> nodes = sorted(list("nodes", 2, node));
    Codec<?> components = sorted(list("components", 1, TEXT));
    return versioned(
        1, "membership", record(lookup(), NodeListVersion.class, VARLONG, nodes, components, TEXT));
  }

  private static <T> Codec<SortedSet<T>> sorted(Codec<List<T>> elements) {
    return field(
        (out, set) -> elements.write(out, List.copyOf(set)),
        in -> new TreeSet<T>(elements.read(in)));
  }
}
