package io.quorate.core.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DirectoryStorageTest extends StorageConformance {
  @TempDir Path directory;

  @Override
  protected Storage emptyStorage() {
    return Storage.directory(directory.resolve("data/n1"));
  }

  @Test
  void files_are_below_the_root_and_for_its_owner_only() throws IOException {
    Storage storage = emptyStorage();
    storage.createDirectories("d");
    storage.create("d/a").close();

    Path file = directory.resolve("data/n1/d/a");
    assertThat(file).exists();
    Assumptions.assumeTrue(
        directory.getFileSystem().supportedFileAttributeViews().contains("posix"));
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file.getParent())))
        .isEqualTo("rwx------");
  }

  @Test
  void two_storages_of_one_root_share_its_locks() {
    Storage one = emptyStorage();
    Storage two = emptyStorage();

    try (Storage.Lock lock = one.lock("lock")) {
      assertThat(lock).isNotNull();
      assertThatThrownBy(() -> two.lock("lock"))
          .isInstanceOf(StorageException.class)
          .hasMessageContaining("process " + ProcessHandle.current().pid());
    }

    two.lock("lock").close();
  }

  @Test
  void closing_gives_up_what_is_open_and_opens_nothing_more() {
    Storage one = emptyStorage();
    StorageFile file = one.create("a");
    Storage.Lock lock = one.lock("lock");
    assertThat(lock).isNotNull();

    one.close();
    one.close();

    assertThatThrownBy(() -> file.truncate(0)).isInstanceOf(StorageException.class);
    assertThatThrownBy(() -> one.open("a")).isInstanceOf(StorageException.class);
    emptyStorage().lock("lock").close();
  }

  @Test
  void a_full_device_is_told_from_a_broken_one_in_any_language() {
    String german = "Auf dem Gerät ist kein Speicherplatz mehr verfügbar";

    assertThat(isFull("No space left on device", "", 1 << 20)).isTrue();
    assertThat(isFull("Disk quota exceeded", "", 1 << 20)).isTrue();
    assertThat(isFull("Se ha excedido la cuota de disco", "", 1 << 20)).isTrue();
    assertThat(isFull("Diskkvoten overskredet", "", 1 << 20)).isTrue();
    assertThat(isFull("磁碟配額已滿", "", 1 << 20)).isTrue();
    assertThat(isFull("a/b: " + german, german, 1 << 20)).isTrue();
    assertThat(isFull(german, "", 0)).as("nothing is left").isTrue();
    assertThat(isFull("Eingabe-/Ausgabefehler", german, 1 << 20)).isFalse();
  }

  private static boolean isFull(String reason, String learned, long usableBytes) {
    return DiskFullDetector.isMeant(
        reason,
        () -> Optional.of(learned).filter(words -> !words.isEmpty()),
        () -> usableBytes);
  }

  @Test
  void a_real_device_that_is_full_is_recognised() throws IOException {
    Path full = Path.of("/dev/full");
    Assumptions.assumeTrue(Files.isWritable(full));
    Set<FileChannel> open = new HashSet<>();
    try (StorageFile file =
        new DirectoryFile("full", full, FileChannel.open(full, StandardOpenOption.WRITE), open)) {

      assertThatThrownBy(() -> file.write(0, ByteBuffer.allocate(1)))
          .isInstanceOf(NoSpaceException.class);
    }
  }

  @Test
  void what_was_opened_to_be_read_says_so_when_it_is_written_to() {
    Storage storage = emptyStorage();
    storage.create("a").close();
    try (StorageFile file = storage.openToRead("a")) {
      assertThatThrownBy(() -> file.write(0, ByteBuffer.allocate(1)))
          .isInstanceOfSatisfying(
              StorageException.class,
              e -> assertThat(e.problem()).isEqualTo(StorageException.Problem.READ_ONLY));
    }
  }

  @Test
  void files_of_the_operating_system_and_of_other_programs_are_not_listed() throws IOException {
    Path root = Files.createDirectory(directory.resolve("volume"));
    for (String name : List.of("lost+found", ".DS_Store", "._00.wal", "read me.txt", "00.wal")) {
      Files.createFile(root.resolve(name));
    }

    assertThat(Storage.directory(root).list("")).containsExactly("00.wal");
  }

  @Test
  void a_link_to_a_directory_is_a_directory() throws IOException {
    Path real = Files.createDirectory(directory.resolve("real"));
    Path link = Files.createSymbolicLink(directory.resolve("link"), real);

    Storage.directory(link).create("a").close();

    assertThat(real.resolve("a")).exists();
  }

  @Test
  void a_lock_outlives_who_is_refused_it_in_this_process() throws IOException {
    Path locks = Path.of("/proc/locks");
    Assumptions.assumeTrue(Files.isReadable(locks));
    try (Storage.Lock lock = emptyStorage().lock("lock")) {
      assertThat(lock).isNotNull();
      String inode = ":" + emptyStorage().fileNumber("lock").getAsLong() + " ";
      assertThat(Files.readString(locks)).contains(inode);

      assertThatThrownBy(() -> emptyStorage().lock("lock")).isInstanceOf(StorageException.class);
      assertThatThrownBy(() -> emptyStorage().open("lock")).isInstanceOf(StorageException.class);

      assertThat(Files.readString(locks)).contains(inode);
    }
  }

  @Test
  void a_lock_counts_for_classes_of_other_class_loaders() throws Exception {
    URL classes = Storage.class.getProtectionDomain().getCodeSource().getLocation();
    Storage.Lock lock = emptyStorage().lock("lock");
    try (URLClassLoader other =
        new URLClassLoader(new URL[] {classes}, ClassLoader.getPlatformClassLoader())) {
      Class<?> type = other.loadClass(Storage.class.getName());
      Object theirs =
          type.getMethod("directory", Path.class).invoke(null, directory.resolve("data/n1"));
      Method locking = type.getMethod("lock", String.class);

      assertThat(type).isNotSameAs(Storage.class);
      assertThatThrownBy(() -> locking.invoke(theirs, "lock"))
          .hasRootCauseMessage(
              "cannot lock "
                  + directory.resolve("data/n1/lock")
                  + ": locked by process "
                  + ProcessHandle.current().pid()
                  + ", which is this one");
      lock.close();
      assertThat(locking.invoke(theirs, "lock")).isNotNull();
      assertThatThrownBy(() -> emptyStorage().lock("lock")).isInstanceOf(StorageException.class);
      type.getMethod("close").invoke(theirs);
      emptyStorage().lock("lock").close();
    }
  }

  @Test
  void a_file_whose_directory_was_moved_or_replaced_cannot_be_forced() throws IOException {
    AtomicLong nanos = new AtomicLong();
    Path root = directory.resolve("data");
    try (Storage storage = new DirectoryStorage(root, nanos::get)) {
      StorageFile file = storage.create("log.new");
      storage.rename("log.new", "log");
      file.force(false);

      Files.move(root, directory.resolve("old"));
      // Syncs in quick succession share a check.
      file.force(false);
      nanos.addAndGet(OpenFileMonitor.CHECK_NANOS);

      assertThatThrownBy(() -> file.force(false))
          .isInstanceOf(StorageException.class)
          .hasMessageContaining(root.resolve("log") + ": it was deleted, moved or replaced");
      Files.createDirectory(root);
      Files.copy(directory.resolve("old/log"), root.resolve("log"));
      assertThatThrownBy(() -> file.force(false)).isInstanceOf(StorageException.class);
    }
  }

  @Test
  void files_that_the_storage_itself_has_deleted_or_replaced_can_be_forced() {
    try (Storage storage = emptyStorage()) {
      StorageFile deleted = storage.create("a");
      StorageFile replaced = storage.create("b");
      StorageFile moved = storage.create("c");

      storage.delete("a");
      storage.rename("c", "b");

      List.of(deleted, replaced, moved).forEach(file -> file.force(false));
    }
  }
}
