package io.quorate.core.pubsub.broker;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.quorate.core.pubsub.Message;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PartitionLogTest {
  private final MessageMemory memory = new MessageMemory(Optional.empty(), () -> Long.MAX_VALUE);
  private final PartitionLog log = new PartitionLog(true, memory);
  private final SplittableRandom random = new SplittableRandom(1);

  @ParameterizedTest
  @ValueSource(ints = {1, 7, 300})
  void a_compacted_log_has_the_newest_entry_of_each_key(int keys) {
    TreeMap<Long, String> model = new TreeMap<>();
    List<PartitionLog.Slice> captured = List.of();
    List<Long> capturedModel = List.of();
    for (long sequence = 0; sequence < 4_000; sequence++) {
      String key = "k" + random.nextInt(1 + random.nextInt(keys));
      log.append(entry(sequence, key, 1 + random.nextInt(1 << random.nextInt(10))));
      model.values().remove(key);
      model.put(sequence, key);
      if (random.nextInt(50) == 0) {
        log.dropOldest();
        model.pollFirstEntry();
      }

      long from = random.nextLong(Math.max(0, sequence - 2L * keys), sequence + 1);
      assertThat(log.has(from)).isEqualTo(model.containsKey(from));
      assertThat(log.countFrom(from)).isEqualTo(model.tailMap(from).size());
      assertThat(log.since(from))
          .isEqualTo(model.tailMap(from).keySet().stream().findFirst().orElse(log.end()));
      assertThat(read(from)).isEqualTo(List.copyOf(model.tailMap(from).keySet()));
      if (sequence % 100 == 0) {
        assertThat(sequences(captured)).isEqualTo(capturedModel);
        captured = log.capture();
        capturedModel = List.copyOf(model.keySet());
      }
    }
    log.clear();
    assertThat(memory.fixedBytes()).isZero();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 500, 5_000})
  void an_update_of_a_compacted_log_allocates_and_keeps_little(int keys) {
    List<PartitionEntry> updates =
        IntStream.range(0, 30_000).mapToObj(i -> entry(i, "k" + random.nextInt(keys), 20)).toList();
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();

    updates.forEach(log::append);

    assertThat((threads.getCurrentThreadAllocatedBytes() - before) / updates.size())
        .isLessThan(1_000);
    assertThat(memory.fixedBytes()).isLessThan(8_000 + 400L * keys);
  }

  /** The time of an entry is its sequence. */
  private static PartitionEntry entry(long sequence, String key, int bytes) {
    EncodedMessage message = EncodedMessage.of(Message.of(new byte[bytes]).withKey(key));
    return new PartitionEntry(sequence, sequence, message, null);
  }

  private List<Long> read(long from) {
    List<Long> found = new ArrayList<>();
    PartitionLog.Span span = log.spanFrom(from);
    while (span != null) {
      for (int i = span.from(); i < span.to(); i++) {
        found.add(span.entries().sequence(i));
      }
      span = log.spanFrom(found.get(found.size() - 1) + 1);
    }
    return found;
  }

  private static List<Long> sequences(List<PartitionLog.Slice> slices) {
    return slices.stream()
        .flatMap(slice ->
            IntStream.range(slice.from(), slice.to())
                .filter(index -> !slice.without().get(index))
                .mapToObj(slice.entries()::sequence))
        .toList();
  }
}
