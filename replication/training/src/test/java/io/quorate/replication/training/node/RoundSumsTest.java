package io.quorate.replication.training.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.training.core.ShardSumTree;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class RoundSumsTest implements RoundSums.Arithmetic<float[]> {
  private final ShardSumTree tree = new ShardSumTree(8, false, false);
  private final RoundSums<float[]> sums = new RoundSums<>(tree, this);
  private final List<float[]> freed = new ArrayList<>();
  private final CompletableFuture<Void> additions = new CompletableFuture<>();

  @Override
  public CompletableFuture<?> add(float[] sum, float[] sibling) {
    tree.add(sum, sibling, 1);
    return additions;
  }

  @Override
  public void free(float[] vector) {
    freed.add(vector);
  }

  private WeakReference<float[]> offer(int shard) {
    float[] gradient = {shard};
    sums.offer(shard, gradient, CompletableFuture.completedFuture(true));
    return new WeakReference<>(gradient);
  }

  @Test
  void added_gradients_are_not_retained() {
    List<WeakReference<float[]>> gradients = new ArrayList<>();
    for (int shard = 0; shard < tree.shards(); shard++) {
      gradients.add(offer(shard));
    }

    System.gc();

    assertThat(gradients).filteredOn(gradient -> !gradient.refersTo(null)).hasSize(1);
    assertThat(sums.parts().get(tree.root())).containsExactly(28);
  }

  @Test
  void the_end_of_a_round_frees_each_sum_after_its_own_addition() {
    List.of(0, 1, 2).forEach(this::offer);

    sums.close();
    assertThat(freed).containsExactly(new float[] {2});

    additions.complete(null);
    assertThat(freed).containsExactly(new float[] {2}, new float[] {1});
  }
}
