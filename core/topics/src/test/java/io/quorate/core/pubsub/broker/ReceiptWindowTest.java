package io.quorate.core.pubsub.broker;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.Receipt;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ReceiptWindowTest {
  @Test
  void it_holds_what_a_sorted_map_holds() {
    Random random = new Random(3);
    ReceiptWindow receipts = new ReceiptWindow();
    TreeMap<Long, Receipt> expected = new TreeMap<>();
    for (int i = 0; i < 20_000; i++) {
      long sequence = i + random.nextInt(10);
      receipts.put(sequence, i % 7, i);
      expected.put(sequence, new Receipt(i % 7, i, false));
      if (expected.size() > 100) {
        assertThat(receipts.removeFirst()).isEqualTo(expected.pollFirstEntry().getKey());
      }
      long some = i - random.nextInt(120);
      assertThat(receipts.get(some)).isEqualTo(expected.get(some));
    }
    List<Long> sequences = new ArrayList<>();
    receipts.forEach((sequence, partition, place) -> sequences.add(sequence));
    assertThat(sequences).containsExactlyElementsOf(expected.keySet());
  }
}
