package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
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

  private static final int VERSION = 1;

  /**
   * {@code int8 version | varint number | varint nodes | texts | varint components | texts | text
   * problem}.
   */
  public static final Codec<NodeListVersion> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, NodeListVersion listing) {
          out.int8(VERSION).varint(listing.number).varint(listing.nodes.size());
          listing.nodes.forEach(node -> out.text(node.value()));
          out.varint(listing.components.size());
          listing.components.forEach(out::text);
          out.text(listing.problem);
        }

        @Override
        public NodeListVersion read(ByteReader in) {
          in.expectVersion(VERSION, "membership");
          long number = in.varint();
          SortedSet<NodeId> nodes = new TreeSet<>();
          for (int count = in.count(2, "nodes"); count > 0; count--) {
            nodes.add(NodeId.of(in.text()));
          }
          SortedSet<String> components = new TreeSet<>();
          for (int count = in.count(1, "components"); count > 0; count--) {
            components.add(in.text());
          }
          return new NodeListVersion(number, nodes, components, in.text());
        }
      };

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
}
