package io.quorate.core.lsm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.FaultyStorage;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class LsmTreeTest {
  private static final byte[] LOWEST = {};
  private static final ValueFormat<byte[]> FORMAT =
      new ValueFormat<>(Codec.BYTES, new byte[0], value -> 16 + value.length);

  private final Storage memory = Storage.inMemory();
  private final SplittableRandom names = new SplittableRandom(1);
  private final Deque<Runnable> owner = new ArrayDeque<>();
  private final Deque<Runnable> writer = new ArrayDeque<>();

  LsmTreeTest() {
    memory.createDirectories("state");
  }

  private RunFolder folder(Storage storage) {
    return new RunFolder(storage, "state", owner::add, writer::add, names::nextLong);
  }

  private void finishAll() {
    while (!owner.isEmpty() || !writer.isEmpty()) {
      (owner.isEmpty() ? writer : owner).poll().run();
    }
  }

  private List<String> runs() {
    return memory.list("state");
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  private static List<String> content(LsmTree<byte[]> tree) {
    List<String> content = new ArrayList<>();
    tree.visit(LOWEST, null, (key, value) -> content.add(text(key) + "=" + text(value)));
    return content;
  }

  private static String text(byte[] bytes) {
    return new String(bytes, StandardCharsets.UTF_8);
  }

  /** A snapshot that was begun and has not been confirmed. */
  private record Snapshot(
      LsmTree<byte[]>.Flush flush, long number, TreeMap<String, String> model) {}

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8})
  void behaves_like_a_sorted_map_through_flushes_merges_and_crashes(int seed) {
    SplittableRandom random = new SplittableRandom(seed);
    int differentKeys = seed % 2 == 0 ? 50 : 1_000;
    RunFolder folder = folder(memory);
    LsmTree<byte[]> tree = new LsmTree<>(folder, FORMAT);
    TreeMap<String, String> model = new TreeMap<>();
    List<RunFile> durable = List.of();
    TreeMap<String, String> durableModel = new TreeMap<>();
    int merged = 0;
    for (int i = 0; i < 15_000; i++) {
      String key = "users/" + random.nextInt(differentKeys);
      int choice = random.nextInt(10_000);
      if (choice < 2_500) {
        tree.remove(bytes(key));
        model.remove(key);
      } else if (choice < 9_850) {
        String value = "v".repeat(random.nextInt(100)) + i;
        tree.put(bytes(key), bytes(value));
        model.put(key, value);
      } else if (choice < 9_970) {
        LsmTree<byte[]>.Flush flush = tree.flush();
        Snapshot snapshot =
            new Snapshot(flush, folder.beginSnapshot(flush.names()), new TreeMap<>(model));
        List<RunFile> files = snapshot.flush().write();
        // Some snapshots fail after their files have been written.
        if (random.nextInt(4) > 0) {
          durable = files;
          durableModel = snapshot.model();
          folder.durable(snapshot.number());
        }
      } else {
        merged += runs().size() > 4 ? 1 : 0;
        tree.close();
        owner.clear();
        writer.clear();
        folder = folder(memory);
        folder.restore(durable);
        tree = LsmTree.open(folder, FORMAT, durable);
        model = new TreeMap<>(durableModel);
      }
      if (random.nextInt(3) == 0 && !writer.isEmpty()) {
        writer.poll().run();
      }
      if (random.nextInt(3) == 0 && !owner.isEmpty()) {
        owner.poll().run();
      }
      byte[] found = tree.get(bytes(key));
      assertThat(found == null ? null : text(found)).isEqualTo(model.get(key));
      if (i % 5_000 == 0) {
        assertThat(content(tree))
            .isEqualTo(model.entrySet().stream().map(Object::toString).toList());
      }
    }
    assertThat(merged).isPositive();
    finishAll();
    assertThat(runs()).hasSizeLessThan(20);
  }

  @Test
  void a_view_shows_the_state_of_its_moment_after_its_files_are_gone() {
    RunFolder folder = folder(memory);
    LsmTree<byte[]> tree = new LsmTree<>(folder, FORMAT);
    for (int round = 0; round < 4; round++) {
      tree.put(bytes("key-" + round), bytes("value"));
      tree.flush().write();
    }
    List<String> before = runs();
    List<String> seen = new ArrayList<>();

    try (LsmTree.View<byte[]> view = tree.freeze()) {
      finishAll();
      assertThat(runs()).hasSize(1).doesNotContainAnyElementsOf(before);
      tree.remove(bytes("key-0"));
      tree.close();
      view.visit(LOWEST, null, (key, value) -> seen.add(text(key)));
    }

    assertThat(seen).containsExactly("key-0", "key-1", "key-2", "key-3");
  }

  @Test
  void keys_that_are_not_in_memory_are_looked_up_by_another_thread() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    tree.put(bytes("a"), bytes("1"));
    tree.put(bytes("b"), bytes("1"));
    tree.flush().write();
    finishAll();
    tree.remove(bytes("b"));
    tree.put(bytes("c"), bytes("2"));

    assertThat(tree.getRecent(bytes("a"))).isNull();
    assertThat(tree.mayBeInFiles(bytes("a"))).isTrue();
    assertThat(tree.getRecent(bytes("b"))).isSameAs(FORMAT.deleted());
    assertThat(tree.getRecent(bytes("c"))).isEqualTo(bytes("2"));
    assertThat(tree.flushes()).isEqualTo(1);
    try (LsmTree.View<byte[]> files = tree.freeze(LOWEST, LOWEST)) {
      assertThat(files.getFromFiles(bytes("a"))).isEqualTo(bytes("1"));
      assertThat(files.getFromFiles(bytes("x"))).isNull();
    }
  }

  @Test
  void a_view_of_a_range_has_its_recent_changes_and_no_later_ones() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    for (String key : List.of("a", "b", "c", "d")) {
      tree.put(bytes(key), bytes("1"));
    }
    tree.flush().write();
    finishAll();
    tree.put(bytes("b"), bytes("2"));
    tree.remove(bytes("c"));
    List<String> seen = new ArrayList<>();
    try (LsmTree.View<byte[]> view = tree.freeze(bytes("b"), bytes("d"))) {
      tree.put(bytes("bb"), bytes("3"));
      view.visit(bytes("b"), bytes("d"), (key, value) -> seen.add(text(key) + "=" + text(value)));
    }

    assertThat(seen).containsExactly("b=2");
  }

  @Test
  void files_of_a_snapshot_stay_until_the_next_one_is_durable() {
    RunFolder folder = folder(memory);
    LsmTree<byte[]> tree = new LsmTree<>(folder, FORMAT);
    tree.put(bytes("first"), bytes("value"));
    LsmTree<byte[]>.Flush first = tree.flush();
    long number = folder.beginSnapshot(first.names());
    List<RunFile> files = first.write();
    folder.durable(number);
    for (int round = 0; round < 3; round++) {
      tree.put(bytes("key-" + round), bytes("value"));
      tree.flush().write();
    }

    finishAll();

    assertThat(runs()).hasSize(2).contains(files.get(0).name());
    LsmTree<byte[]>.Flush next = tree.flush();
    long nextNumber = folder.beginSnapshot(next.names());
    next.write();
    folder.durable(nextNumber);
    finishAll();
    assertThat(runs()).hasSize(1);
  }

  @Test
  void changes_stay_in_memory_while_the_disk_is_full() {
    FaultyStorage storage = new FaultyStorage(memory);
    LsmTree<byte[]> tree = new LsmTree<>(folder(storage), FORMAT);
    tree.put(bytes("a"), bytes("1"));
    storage.failFrom(1, FaultyStorage.Fault.NO_SPACE);

    LsmTree<byte[]>.Flush refused = tree.flush();
    assertThatThrownBy(refused::write).isInstanceOf(StorageException.class);

    storage.heal();
    tree.put(bytes("b"), bytes("2"));
    List<RunFile> files = tree.flush().write();
    finishAll();
    assertThat(content(tree)).containsExactly("a=1", "b=2");
    assertThat(content(LsmTree.open(folder(storage), FORMAT, files))).containsExactly("a=1", "b=2");
    assertThat(runs()).hasSize(1);
  }

  @Test
  void newer_runs_are_merged_while_the_oldest_one_cannot_be() {
    RunFolder folder = folder(memory);
    LsmTree<byte[]> tree = new LsmTree<>(folder, FORMAT);
    for (int i = 0; i < 100; i++) {
      tree.put(bytes("key-" + i), new byte[1_000]);
    }
    String oldest = "state/" + tree.flush().write().get(0).name();
    finishAll();
    try (StorageFile file = memory.open(oldest)) {
      file.write(100, ByteBuffer.wrap(bytes("damage")));
    }

    for (int i = 0; i < 100; i++) {
      tree.remove(bytes("key-" + i));
      tree.flush().write();
      finishAll();
    }

    assertThat(runs()).hasSizeLessThan(15);
  }

  @Test
  void merges_keep_up_with_flushes_that_follow_each_other_without_a_pause() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    byte[] value = new byte[100_000];

    for (int flush = 0; flush < 40; flush++) {
      for (int i = 0; i < 15; i++) {
        tree.put(bytes(i + "/" + flush), value);
      }
      CompletableFuture<List<RunFile>> files =
          CompletableFuture.supplyAsync(tree.flush()::write, writer::add);
      while (!files.isDone() || !owner.isEmpty()) {
        (owner.isEmpty() ? writer : owner).poll().run();
      }
      assertThat(files.join()).hasSizeLessThan(18);
    }
  }

  private LsmTree<byte[]> oneKeyInAFile(Storage storage) {
    LsmTree<byte[]> tree = new LsmTree<>(folder(storage), FORMAT);
    tree.put(bytes("key"), bytes("value"));
    tree.flush().write();
    finishAll();
    return tree;
  }

  @Test
  void a_read_that_its_executor_refuses_leaves_no_file_open() {
    List<StorageFile> opened = new ArrayList<>();
    InvocationHandler recording =
        (proxy, method, arguments) -> {
          Object result = method.invoke(memory, arguments);
          if (method.getName().equals("openToRead")) {
            opened.add((StorageFile) result);
          }
          return result;
        };
    Class<?>[] types = {Storage.class};
    LsmTree<byte[]> tree =
        oneKeyInAFile(
            (Storage) Proxy.newProxyInstance(Storage.class.getClassLoader(), types, recording));
    Executor full =
        task -> {
          throw new RejectedExecutionException("too many tasks");
        };

    CompletableFuture<byte[]> read =
        tree.get(bytes("key"), new RunReaderPool(name -> full, () -> 0));
    tree.close();

    assertThatThrownBy(read::join).hasCauseInstanceOf(RefusedException.class);
    assertThatThrownBy(opened.get(0)::size).isInstanceOf(StorageException.class);
  }

  @Test
  void quick_reads_share_an_executor_and_slow_reads_spread_over_all() {
    LsmTree<byte[]> tree = oneKeyInAFile(memory);
    List<String> used = new ArrayList<>();
    AtomicLong clock = new AtomicLong();
    AtomicLong readNanos = new AtomicLong(5_000);
    RunReaderPool readers =
        new RunReaderPool(
            name ->
                task -> {
                  used.add(name);
                  task.run();
                },
            () -> clock.addAndGet(readNanos.get()));

    IntStream.range(0, 1_000).forEach(i -> tree.get(bytes("key"), readers).join());
    readNanos.set(1_000_000);
    IntStream.range(0, 200).forEach(i -> tree.get(bytes("key"), readers).join());

    assertThat(used.subList(984, 1_000).stream().distinct()).hasSizeLessThan(3);
    assertThat(used.subList(1_184, 1_200)).doesNotHaveDuplicates();
  }

  @Test
  void a_merge_leaves_room_on_the_disk_for_the_log() {
    try (Simulation simulation = Simulation.seeded(1)) {
      SimNode<Storage> node = simulation.node(NodeId.of("a"), Environment::storage);
      Storage storage = node.service();
      storage.createDirectories("state");
      LsmTree<byte[]> tree = new LsmTree<>(folder(storage), FORMAT);
      for (int i = 0; i < 400; i++) {
        tree.put(bytes("key-" + i), new byte[100_000]);
        if (i % 100 == 99) {
          tree.flush().write();
        }
      }
      node.disk().freeBytes(30 << 20);

      while (!owner.isEmpty() || !writer.isEmpty()) {
        (owner.isEmpty() ? writer : owner).poll().run();
        assertThat(storage.usableBytes()).isGreaterThan(2 << 20);
      }

      assertThat(storage.list("state")).hasSize(4);
      assertThat(tree.get(bytes("key-7"))).hasSize(100_000);
    }
  }

  @Test
  void a_merge_keeps_a_tombstone_while_an_older_run_has_the_key() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    for (int i = 0; i < 100; i++) {
      tree.put(bytes("key-" + i), new byte[1_000]);
    }
    tree.flush().write();
    finishAll();

    for (int i = 0; i < 4; i++) {
      tree.remove(bytes("key-" + i));
      tree.flush().write();
      finishAll();
    }

    assertThat(runs()).hasSize(2);
    assertThat(tree.get(bytes("key-0"))).isNull();
  }

  @Test
  void a_key_that_is_deleted_while_the_last_runs_vanish_is_not_visited() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    for (int round = 0; round < 2; round++) {
      for (int i = 0; i < 100; i++) {
        tree.put(bytes("key-" + i), new byte[100_000]);
      }
      tree.flush().write();
      for (int i = 0; i < 100; i++) {
        tree.remove(bytes("key-" + i));
      }
      tree.flush().write();
    }
    tree.put(bytes("late"), bytes("value"));
    tree.remove(bytes("late"));
    finishAll();

    assertThat(content(tree)).isEmpty();
  }

  @Test
  void every_damaged_byte_is_reported_with_its_file() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    for (int i = 0; i < 400; i++) {
      tree.put(bytes("key-" + i), bytes("value-" + i));
    }
    RunFile file = tree.flush().write().get(0);
    String path = "state/" + file.name();
    SplittableRandom random = new SplittableRandom(4);
    for (int i = 0; i < 300; i++) {
      int at = random.nextInt((int) file.bytes());
      ByteBuffer former = ByteBuffer.allocate(1);
      try (StorageFile open = memory.open(path)) {
        open.read(at, former);
        open.write(at, ByteBuffer.wrap(new byte[] {(byte) (former.get(0) ^ 1 << i % 8)}));
      }

      assertThatThrownBy(() -> readAll(file))
          .as("byte %s", at)
          .isInstanceOf(StorageException.class)
          .hasMessageContaining(path);

      try (StorageFile open = memory.open(path)) {
        open.write(at, former.flip());
      }
    }
    readAll(file);
  }

  private void readAll(RunFile file) {
    LsmTree<byte[]> tree = LsmTree.open(folder(memory), FORMAT, List.of(file));
    assertThat(content(tree)).hasSize(400);
    tree.close();
  }

  @Test
  void a_file_of_another_length_is_refused() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    tree.put(bytes("a"), bytes("1"));
    RunFile file = tree.flush().write().get(0);
    try (StorageFile open = memory.open("state/" + file.name())) {
      open.truncate(file.bytes() - 1);
    }

    assertThatThrownBy(() -> readAll(file))
        .isInstanceOf(CorruptionException.class)
        .hasMessageContaining(file.bytes() + " bytes expected");
  }

  @Test
  void a_scan_passes_over_100000_deleted_keys() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    for (int i = 0; i <= 100_000; i++) {
      tree.put(bytes("job-%06d".formatted(i)), LOWEST);
    }
    tree.flush().write();
    finishAll();
    for (int i = 0; i < 100_000; i++) {
      tree.remove(bytes("job-%06d".formatted(i)));
    }
    tree.flush().write();
    finishAll();

    assertThat(content(tree)).containsExactly("job-100000=");
  }

  @Test
  void the_disk_is_freed_after_most_keys_were_deleted() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    for (int i = 0; i < 5_000; i++) {
      tree.put(bytes("key-" + i), new byte[200]);
    }
    tree.flush().write();
    finishAll();
    for (int i = 0; i < 5_000; i++) {
      if (i % 100 > 0) {
        tree.remove(bytes("key-" + i));
      }
      if (i % 1_000 == 999) {
        tree.flush().write();
        finishAll();
      }
    }

    assertThat(content(tree)).hasSize(50);
    assertThat(runs().stream().mapToLong(run -> memory.openToRead("state/" + run).size()).sum())
        .isLessThan(300_000);
  }

  @Test
  void a_run_has_the_bytes_of_version_1() {
    LsmTree<byte[]> tree = new LsmTree<>(folder(memory), FORMAT);
    tree.put(bytes("ab"), bytes("1"));
    tree.flush().write();
    finishAll();
    tree.remove(bytes("ac"));
    RunFile file = tree.flush().write().get(0);
    ByteBuffer content = ByteBuffer.allocate((int) file.bytes());
    try (StorageFile open = memory.openToRead("state/" + file.name())) {
      open.read(0, content);
    }

    assertThat(HexFormat.of().formatHex(content.array()))
        .isEqualTo("51525352010002616300cd0e3198" + "01010100090108001008100030100000000ea45993a5");
  }

  @Test
  void the_first_key_of_a_long_queue_is_found_without_reading_all_deletions() {
    FaultyStorage storage = new FaultyStorage(memory);
    LsmTree<byte[]> tree = new LsmTree<>(folder(storage), FORMAT);
    TreeMap<String, String> model = new TreeMap<>();
    for (int i = 0; i < 20_000; i++) {
      tree.put(bytes("queue/%05d".formatted(i)), bytes("value"));
      model.put("queue/%05d".formatted(i), "value");
    }
    tree.flush().write();
    finishAll();
    for (int i = 0; i < 15_000; i++) {
      tree.remove(bytes("queue/%05d".formatted(i)));
      model.remove("queue/%05d".formatted(i));
    }
    assertThat(first(tree)).isEqualTo("queue/15000");

    long before = storage.callCount();
    for (int i = 15_000; i < 15_100; i++) {
      assertThat(first(tree)).isEqualTo("queue/" + i);
      tree.remove(bytes("queue/" + i));
      model.remove("queue/" + i);
    }
    assertThat(storage.callCount() - before).isLessThan(300);

    for (int key : new int[] {9_000, 12_000, 0, 5_000, 14_999}) {
      tree.put(bytes("queue/%05d".formatted(key)), bytes("new"));
      model.put("queue/%05d".formatted(key), "new");
      assertThat(first(tree)).isEqualTo(model.firstKey());
    }
    assertThat(content(tree)).hasSameSizeAs(model.keySet());
  }

  private static String first(LsmTree<byte[]> tree) {
    List<String> first = new ArrayList<>();
    tree.visit(bytes("queue/"), bytes("queue0"), (key, value) -> !first.add(text(key)));
    return first.get(0);
  }

  private void snapshot(LsmTree<byte[]> tree, RunFolder folder) {
    LsmTree<byte[]>.Flush flush = tree.flush();
    long number = folder.beginSnapshot(flush.names());
    finishAll();
    flush.write();
    folder.durable(number);
    finishAll();
  }

  private long storedBytes() {
    long bytes = 0;
    for (String name : runs()) {
      try (StorageFile file = memory.openToRead("state/" + name)) {
        bytes += file.size();
      }
    }
    return bytes;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4})
  void reclaiming_frees_dead_bytes_of_any_size_and_changes_no_value(int seed) {
    RunFolder folder = folder(memory);
    LsmTree<byte[]> tree = new LsmTree<>(folder, FORMAT);
    SplittableRandom random = new SplittableRandom(seed);
    TreeMap<String, String> model = new TreeMap<>();
    for (int round = 0; round < 3; round++) {
      for (int i = 0; i < 3_000; i++) {
        // Few keys have large values, and these are deleted or shrink in the later rounds.
        String key = "key-" + i;
        if (round == 0 || i % 50 == 0 && random.nextInt(4) > 0) {
          String value = round == 0 && i % 50 == 0 ? "v".repeat(40_000) : "round " + round;
          boolean deletes = round > 0 && random.nextBoolean();
          model.compute(key, (same, former) -> deletes ? null : value);
          if (deletes) {
            tree.remove(bytes(key));
          } else {
            tree.put(bytes(key), bytes(value));
          }
        }
      }
      snapshot(tree, folder);
    }
    long liveBytes =
        model.entrySet().stream().mapToLong(each -> 8 + each.getValue().length()).sum();
    assertThat(storedBytes()).isGreaterThan(4 * liveBytes);

    CompletableFuture<Boolean> replaced;
    do {
      replaced = tree.reclaim();
      finishAll();
      snapshot(tree, folder);
    } while (replaced.join());

    assertThat(storedBytes()).isLessThan(2 * liveBytes);
    assertThat(content(tree)).isEqualTo(model.entrySet().stream().map(Object::toString).toList());
  }

  @Test
  void a_scan_without_an_end_passes_the_same_deletions_only_once() {
    RunFolder folder = folder(memory);
    LsmTree<byte[]> tree = new LsmTree<>(folder, FORMAT);
    IntStream.range(0, 200).forEach(i -> tree.put(bytes("key-" + i), bytes("value")));
    snapshot(tree, folder);
    IntStream.range(0, 200).forEach(i -> tree.remove(bytes("key-" + i)));
    assertThat(content(tree)).isEmpty();

    // A scan that read the file again would find the damage.
    try (StorageFile file = memory.open("state/" + runs().get(0))) {
      file.write(20, ByteBuffer.allocate(8));
    }

    assertThat(content(tree)).isEmpty();
  }
}
