package io.quorate.consensus.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.JournalReplay;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.raft.core.SnapshotMark;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JournalDriverTest {
  /** No unit is reported as durable, which reading does not need. */
  private final Journal journal = new MemoryGroupJournal(report -> {}, null);

  /** The term of each entry, from index 0. Each unit has a term of its own. */
  private final List<Long> terms = new ArrayList<>(List.of(0L));

  private JournalDriver keeper;
  private int base;

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  void a_read_returns_the_present_entries_however_the_log_was_cut_and_reopened(long seed) {
    Random random = new Random(seed);
    reopen();
    for (long term = 1; term <= 1_000; term++) {
      switch (random.nextInt(20)) {
        case 0 -> reopen();
        case 1 -> {
          base = random.nextInt(base, terms.size());
          keeper.drop(keeper.indexBehind(base, random.nextInt(3) * 100L));
        }
        case 2 -> {
          base = terms.size();
          terms.add(term);
          append(term, Optional.of(mark()), 0, List.of());
        }
        case 3, 4 -> append(term, Optional.empty(), 0, List.of());
        case 5, 6, 7 -> replace(term, random.nextInt(base, terms.size()) + 1, random);
        default -> replace(term, terms.size(), random);
      }
      if (base + 1 < terms.size()) {
        check(random.nextInt(base + 1, terms.size()), random);
      }
    }
  }

  @Test
  void a_drop_keeps_the_unit_whose_entries_a_waiting_one_replaces() {
    boolean[] isReady = {true};
    InvocationHandler slow =
        (_, method, arguments) ->
            method.getName().equals("isReady") ? isReady[0] : method.invoke(journal, arguments);
    keeper = new JournalDriver(() -> false);
    keeper.open(
        (Journal)
            Proxy.newProxyInstance(
                Journal.class.getClassLoader(), new Class<?>[] {Journal.class}, slow));
    appendEntries(1, 1, 4);
    appendEntries(1, 5, 6);
    isReady[0] = false;
    appendEntries(2, 3, 8);
    appendEntries(2, 9, 9);

    keeper.drop(8);
    assertThat(journal.firstUnit()).isOne();
    isReady[0] = true;
    keeper.retry();

    assertThat(journal.firstUnit()).isEqualTo(4);
  }

  private void appendEntries(long term, int first, int last) {
    List<RaftEntry> entries =
        Collections.nCopies(last - first + 1, RaftEntry.of(Proposal.noop(), term, 0));
    append(term, Optional.empty(), first, entries);
  }

  private void check(int from, Random random) {
    int to = random.nextInt(from, terms.size()) + 1;
    Effect.Load load = new Effect.Load(from, to, random.nextInt(500), Optional.empty(), 0);
    List<RaftEntry> read = keeper.read(load).join();
    assertThat(read).hasSizeBetween(1, to - from);
    for (int i = 0; i < read.size(); i++) {
      assertThat(read.get(i).term).isEqualTo(terms.get(from + i));
      assertThat(read.get(i).timeMillis).isEqualTo(from + i);
    }
  }

  /** Writes entries whose time is their index. */
  private void replace(long term, int from, Random random) {
    terms.subList(from, terms.size()).clear();
    List<RaftEntry> entries = new ArrayList<>();
    for (int i = random.nextInt(6); i >= 0; i--) {
      entries.add(RaftEntry.of(Proposal.noop(), term, terms.size()));
      terms.add(term);
    }
    append(term, Optional.empty(), from, entries);
  }

  private void append(long term, Optional<SnapshotMark> reset, long from, List<RaftEntry> entries) {
    keeper.append(new Effect.Persist(0, term, Optional.empty(), reset, from, entries));
  }

  private void reopen() {
    keeper = new JournalDriver(() -> false);
    keeper.open(journal);
    JournalReplay replay = new JournalReplay(mark());
    keeper.recover(replay).join();
    assertThat(replay.finish(null).log().lastIndex()).isEqualTo(terms.size() - 1);
    keeper.begin(replay);
  }

  private SnapshotMark mark() {
    return new SnapshotMark(base, terms.get(base), base, 0, Electorate.of(List.of()));
  }
}
