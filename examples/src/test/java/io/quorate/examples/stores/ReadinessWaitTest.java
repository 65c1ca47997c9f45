package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.RefusedException;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Many calls of {@code ready()} on a node whose component does not serve yet. */
@Tag("slow")
class ReadinessWaitTest {
  private static final class Loading implements ClusterNode.Component {
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private boolean isLoaded;
    private int checks;

    @Override
    public CompletableFuture<Void> ready() {
      checks++;
      return isLoaded
          ? CompletableFuture.allOf()
          : CompletableFuture.failedFuture(new RefusedException("still loading"));
    }

    @Override
    public CompletableFuture<?> use(List<ListedNode> nodes) {
      return CompletableFuture.allOf();
    }

    @Override
    public CompletableFuture<Void> ended() {
      return ended;
    }

    @Override
    public void close() {
      ended.complete(null);
    }
  }

  @Test
  void callers_share_their_retries_and_one_that_cancels_harms_no_other() {
    try (var fleet = new Fleet<>(1, "a", cluster -> cluster).ready()) {
      Loading index = new Loading();
      fleet.on("a").adopt("index", "words", index);
      List<CompletableFuture<Void>> waits =
          Stream.generate(fleet.on("a")::ready).limit(100).toList();
      fleet.run(5);
      assertThat(index.checks).isLessThan(100);
      assertThat(waits).noneMatch(CompletableFuture::isDone);

      waits.get(99).cancel(false);
      index.isLoaded = true;
      assertThat(waits.subList(0, 99)).allMatch(fleet::succeeds);
    }
  }
}
