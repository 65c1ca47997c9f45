package io.quorate.jackson;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class NestedSetsTest {
  private static final AtomicInteger READS = new AtomicInteger();

  /** Compared by identity, so that only the codec reads its replies. */
  static final class Comment {
    private Set<Comment> replies = Set.of();

    public Set<Comment> getReplies() {
      READS.incrementAndGet();
      return replies;
    }

    public void setReplies(Set<Comment> replies) {
      this.replies = replies;
    }
  }

  @Test
  void a_chain_of_sets_is_not_written_twice_at_each_level() {
    Comment thread = new Comment();
    for (int depth = 0; depth < 16; depth++) {
      Comment parent = new Comment();
      parent.setReplies(Set.of(thread));
      thread = parent;
    }

    JsonCodec.of(Comment.class).encode(thread);

    assertThat(READS.get()).isLessThan(2_000);
  }
}
