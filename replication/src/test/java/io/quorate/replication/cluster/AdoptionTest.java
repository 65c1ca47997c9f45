package io.quorate.replication.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.util.Version;
import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.cluster.ListedNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class AdoptionTest {
  private static final class Stored implements AgreedValue<byte[]> {
    private Optional<Version<byte[]>> stored = Optional.empty();

    @Override
    public CompletableFuture<Optional<Version<byte[]>>> read() {
      return CompletableFuture.completedFuture(stored);
    }

    @Override
    public CompletableFuture<Boolean> compareAndSet(long version, byte[] next) {
      stored = Optional.of(new Version<>(version + 1, next));
      return CompletableFuture.completedFuture(true);
    }

    @Override
    public Registration watch(Consumer<? super byte[]> listener) {
      throw new UnsupportedOperationException();
    }
  }

  /** Records the former nodes of each change, and never finishes one that includes c. */
  private static final class Changes implements Adoption.Steps {
    final List<String> former = new ArrayList<>();

    @Override
    public CompletableFuture<Void> hasData() {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<?> use(List<ListedNode> nodes, List<NodeId> before) {
      former.add(before.toString());
      return Adoption.idsOf(nodes).contains(NodeId.of("c")) ? new CompletableFuture<>() : hasData();
    }
  }

  @Test
  void a_node_whose_addition_never_finished_counts_as_leaving_when_it_is_removed() {
    Changes changes = new Changes();
    Adoption adoption = new Adoption(new Stored(), null, changes);

    for (String nodes : List.of("a b", "a b c", "a b c", "a b", "a b")) {
      adoption.use(
          Stream.of(nodes.split(" "))
              .map(
                  name ->
                      new ListedNode(
                          NodeId.of(name), Optional.empty(), Optional.empty(), new TreeMap<>()))
              .toList());
    }

    assertThat(changes.former).containsExactly("[]", "[a, b]", "[a, b]", "[a, b, c]", "[a, b]");
  }
}
