package io.quorate.consensus.store.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.ByteReader;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ChangeRingTest {
  private final ChangeRing ring = new ChangeRing();
  private final Deque<KeyChange> expected = new ArrayDeque<>();

  @Test
  void changes_come_back_as_they_were_however_many_are_forgotten() {
    Random random = new Random(7);
    for (int step = 1; step <= 20_000; step++) {
      byte[] key = bytes(random, 1 + random.nextInt(30));
      boolean deleted = random.nextInt(4) == 0;
      byte[] value = deleted ? null : bytes(random, random.nextInt(500));
      KeyChange change = new KeyChange(step, key, value, deleted && random.nextBoolean());
      ring.add(step, key, value == null ? null : new ByteReader(value), change.expired());
      expected.addLast(change);
      if (step % 5_000 == 0) {
        ring.clear();
        expected.clear();
      }
      while (expected.size() > 1_500 || !expected.isEmpty() && random.nextInt(3) == 0) {
        ring.removeFirst();
        expected.removeFirst();
      }
      if (step % 500 == 0) {
        check();
      }
    }
  }

  private void check() {
    long position = ring.first();
    long bytes = 0;
    for (KeyChange change : expected) {
      KeyChange found = ring.get(position);
      boolean same =
          found.index() == change.index()
              && Arrays.equals(found.key(), change.key())
              && Arrays.equals(found.value(), change.value())
              && found.expired() == change.expired()
              && ring.index(position) == change.index();
      assertThat(same).as("change %d", change.index()).isTrue();
      boolean concerned =
          ring.concerns(new KeyFilter(change.key(), true), position)
              && !ring.concerns(new KeyFilter(new byte[40], false), position);
      assertThat(concerned).as("change %d", change.index()).isTrue();
      bytes += ring.length(position++);
    }
    assertThat(position).isEqualTo(ring.end());
    assertThat(ring.bytes()).isEqualTo(bytes);
  }

  private static byte[] bytes(Random random, int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return bytes;
  }
}
