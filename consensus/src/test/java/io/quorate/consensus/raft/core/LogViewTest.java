package io.quorate.consensus.raft.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LogViewTest {
  private static final int STEPS = 1_500;

  /** Payloads by index, from 1; null where the log was compacted. */
  private final List<byte[]> expected = new ArrayList<>();

  /** The term and the time of each entry, from index 0. */
  private final List<Long> terms = new ArrayList<>(List.of(0L));

  private final List<Long> times = new ArrayList<>(List.of(0L));

  private final LogView log =
      new LogView(SnapshotMark.initial(Electorate.of(List.of(NodeId.of("n1")))));

  /** Returned lists, which must not change with the log. */
  private final List<List<RaftEntry>> handedOut = new ArrayList<>();

  private final List<List<byte[]>> handedOutPayloads = new ArrayList<>();

  @BeforeEach
  void begin() {
    expected.add(null);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void entries_are_what_was_appended_however_the_log_is_cut(long seed) {
    Random random = new Random(seed);
    for (int step = 0; step < STEPS; step++) {
      int dice = random.nextInt(100);
      if (dice < 60) {
        append(random);
      } else if (dice < 64 && log.lastIndex() > log.baseIndex()) {
        truncate(log.lastIndex() - random.nextInt((int) (log.lastIndex() - log.baseIndex())));
        append(random);
      } else if (dice == 64) {
        compact(log.baseIndex() + random.nextInt((int) (log.lastIndex() - log.baseIndex()) + 1));
      } else if (dice == 65) {
        log.evictBefore(random.nextLong(log.heapIndex(), log.lastIndex() + 2));
        log.trim();
      } else if (log.lastIndex() > log.baseIndex()) {
        long from = log.baseIndex() + 1 + random.nextInt((int) (log.lastIndex() - log.baseIndex()));
        if (from >= log.heapIndex()) {
          check(from, log.entries(from, log.lastIndex() + 1, random.nextInt(100_000)));
          check(log.heapIndex(), log.entries(log.heapIndex(), from + 1, Long.MAX_VALUE));
        }
        assertThat(log.heapBytes()).isEqualTo(log.heapBytes(1, log.lastIndex() + 1));
        assertThat(log.termAt(from)).isEqualTo(terms.get((int) from));
        assertThat(log.firstOfTerm(from))
            .isEqualTo(Math.max(log.baseIndex() + 1, terms.indexOf(terms.get((int) from))));
      }
      assertThat(log.termAt(log.baseIndex())).isEqualTo(terms.get((int) log.baseIndex()));
      assertThat(log.lastTerm()).isEqualTo(terms.get(terms.size() - 1));
      assertThat(log.lastTimeMillis()).isEqualTo(times.get(times.size() - 1));
    }
    for (int i = 0; i < handedOut.size(); i++) {
      compare(handedOut.get(i), handedOutPayloads.get(i));
    }
  }

  /** A slow state machine reads the entries after a snapshot of the leader has replaced them. */
  @Test
  void many_entries_are_read_when_they_are_needed_though_the_log_has_gone_on() {
    Random random = new Random(1);
    while (log.lastIndex() < 3_000) {
      append(random);
    }
    List<RaftEntry> many = log.entries(1, log.lastIndex() + 1, Long.MAX_VALUE);
    List<byte[]> payloads = List.copyOf(expected.subList(1, expected.size()));
    log.compactTo(log.lastIndex());
    while (log.lastIndex() < 9_000) {
      append(random);
    }

    compare(many, payloads);
  }

  private void append(Random random) {
    List<Proposal> batch = new ArrayList<>();
    int count = 1 + random.nextInt(20);
    long term = log.lastTerm() + (random.nextInt(4) == 0 ? 1 : 0);
    long time = log.lastTimeMillis() + random.nextInt(3);
    for (int i = 0; i < count; i++) {
      byte[] payload = new byte[random.nextInt(random.nextInt(50) == 0 ? 100_000 : 300)];
      random.nextBytes(payload);
      batch.add(Proposal.command(payload));
      expected.add(payload);
      terms.add(term);
      times.add(time);
    }
    RaftEntry.encode(batch, term, time, 0).forEach(log::append);
  }

  private void truncate(long index) {
    log.truncateFrom(index);
    List.of(expected, terms, times).forEach(all -> all.subList((int) index, all.size()).clear());
  }

  private void compact(long index) {
    log.compactTo(index);
    for (int i = 0; i <= index; i++) {
      expected.set(i, null);
    }
  }

  private void check(long from, List<RaftEntry> found) {
    List<byte[]> payloads = expected.subList((int) from, (int) from + found.size());
    compare(found, payloads);
    handedOut.add(found);
    handedOutPayloads.add(List.copyOf(payloads));
  }

  private static void compare(List<RaftEntry> found, List<byte[]> payloads) {
    assertThat(found).isNotEmpty();
    for (int i = 0; i < found.size(); i++) {
      assertThat(Arrays.equals(found.get(i).payload(), payloads.get(i))).as("entry %d", i).isTrue();
    }
  }
}
