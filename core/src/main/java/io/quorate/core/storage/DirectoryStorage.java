package io.quorate.core.storage;

import io.quorate.core.storage.StorageException.Problem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/** Real files. */
final class DirectoryStorage implements Storage {
  private static final Set<OpenOption> READ = Set.of(StandardOpenOption.READ);
  private static final Set<OpenOption> OPEN =
      Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE);
  private static final Set<OpenOption> CREATE =
      Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE, StandardOpenOption.CREATE_NEW);
  private static final int MAX_LOCK_HOLDER_BYTES = 64;

  private final Path root;

  /** True if files have owners and rights, and directories can be synced. */
  private final boolean posix;

  private final FileAttribute<?>[] ownerOnlyFile;
  private final FileAttribute<?>[] ownerOnlyDirectory;

  /** Open files and locks. */
  private final Set<FileChannel> channels = Collections.synchronizedSet(new LinkedHashSet<>());

  private final Set<DirectoryLock> locks = Collections.synchronizedSet(new LinkedHashSet<>());
  private final OpenFileMonitor names;
  private volatile boolean closed;

  DirectoryStorage(Path root) {
    this(root, System::nanoTime);
  }

  DirectoryStorage(Path root, LongSupplier nanos) {
    this.names = new OpenFileMonitor(nanos);
    this.root = root.toAbsolutePath().normalize();
    this.posix = this.root.getFileSystem().supportedFileAttributeViews().contains("posix");
    this.ownerOnlyFile = posix ? rights("rw-------") : new FileAttribute<?>[0];
    this.ownerOnlyDirectory = posix ? rights("rwx------") : new FileAttribute<?>[0];
    try {
      createRoot();
    } catch (IOException e) {
      throw StorageFailureMapper.changing("create directory", this.root, e);
    }
  }

  private void createRoot() throws IOException {
    List<Path> missing = new ArrayList<>();
    for (Path p = root; p != null && !Files.exists(p); p = p.getParent()) {
      missing.add(p);
    }
    // Leave an existing directory as it is, even if it is a link to a directory.
    if (!Files.isDirectory(root)) {
      Files.createDirectories(root, ownerOnlyDirectory);
    }
    for (Path made : missing) {
      try {
        forceDirectory(made.getParent());
      } catch (AccessDeniedException e) {
        // Names may be made in it and used, but it may not be read, which syncing takes. The system
        // writes it by itself in a while.
        return;
      }
    }
  }

  @Override
  public StorageFile open(String path) {
    return open(path, OPEN);
  }

  @Override
  public StorageFile openToRead(String path) {
    return open(path, READ);
  }

  private StorageFile open(String path, Set<OpenOption> how) {
    Path file = resolve(path);
    if (Files.isDirectory(file)) {
      throw new StorageException("cannot open " + file + ": it is a directory");
    }
    try {
      if (HeldLocks.isHeld(lastingName(file))) {
        throw new StorageException(
            Problem.LOCKED, "cannot open " + file + ": it is a lock file, and closing it would"
                + " release the lock");
      }
      FileChannel channel = opened(FileChannel.open(file, how));
      return how == READ
          ? new DirectoryFile(path, file, channel, channels)
          : writable(path, file, channel, false);
    } catch (IOException e) {
      throw how == READ
          ? StorageFailureMapper.reading("read", file, e)
          : StorageFailureMapper.changing("open", file, e);
    }
  }

  @Override
  public StorageFile create(String path) {
    Path file = resolve(path);
    try {
      return writable(path, file, opened(FileChannel.open(file, CREATE, ownerOnlyFile)), true);
    } catch (IOException e) {
      throw StorageFailureMapper.changing("create", file, e);
    }
  }

  private StorageFile writable(String path, Path file, FileChannel channel, boolean created)
      throws IOException {
    try {
      OpenFileMonitor.Name name = created ? names.addCreated(file) : names.add(file);
      return new DirectoryFile(path, file, channel, channels, Optional.of(name));
    } catch (IOException e) {
      closeAfter(e, channel);
      throw e;
    }
  }

  @Override
  public boolean exists(String path) {
    return Files.exists(resolve(path));
  }

  @Override
  public List<String> list(String directory) {
    Path path = resolveDirectory(directory);
    try (Stream<Path> entries = Files.list(path)) {
      return entries
          .map(entry -> entry.getFileName().toString())
          .filter(StoragePaths::isName)
          .sorted()
          .toList();
    } catch (NoSuchFileException e) {
      return List.of();
    } catch (IOException e) {
      throw StorageFailureMapper.reading("list", path, e);
    } catch (UncheckedIOException e) {
      throw StorageFailureMapper.reading("list", path, e.getCause());
    }
  }

  @Override
  public void createDirectories(String directory) {
    Path path = resolveDirectory(directory);
    try {
      if (!Files.isDirectory(path)) {
        Files.createDirectories(path, ownerOnlyDirectory);
      }
      for (Path p = path; !p.equals(root); p = p.getParent()) {
        forceDirectory(p.getParent());
      }
    } catch (IOException e) {
      throw StorageFailureMapper.changing("create directory", path, e);
    }
  }

  @Override
  public void rename(String from, String to) {
    Path source = resolve(from);
    Path target = resolve(to);
    if (Files.isDirectory(source) || Files.isDirectory(target)) {
      throw new StorageException("cannot rename " + source + " to " + target + ": a directory");
    }
    List<OpenFileMonitor.Name> moved = names.detach(source);
    names.detach(target);
    try {
      Files.move(
          source, target, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
      moved.forEach(name -> name.attach(target));
    } catch (IOException e) {
      moved.forEach(name -> name.attach(source));
      throw StorageFailureMapper.changing("rename to " + target, source, e);
    }
  }

  @Override
  public void delete(String path) {
    Path file = resolve(path);
    names.detach(file);
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      throw StorageFailureMapper.changing("delete", file, e);
    }
  }

  @Override
  public void syncDirectory(String directory) {
    Path path = resolveDirectory(directory);
    try {
      forceDirectory(path);
    } catch (IOException e) {
      throw StorageFailureMapper.changing("sync directory", path, e);
    }
  }

  @Override
  public long usableBytes() {
    return StorageFailureMapper.usableBytes(root);
  }

  @Override
  public OptionalLong fileNumber(String path) {
    Path file = resolve(path);
    try {
      return posix
          ? OptionalLong.of(((Number) Files.getAttribute(file, "unix:ino")).longValue())
          : OptionalLong.empty();
    } catch (IOException e) {
      throw StorageFailureMapper.reading("ask for the number of", file, e);
    }
  }

  @Override
  public Optional<Path> locate(String path) {
    return Optional.of(resolve(path));
  }

  @Override
  public OptionalLong modifiedMillis(String path) {
    Path file = resolve(path);
    try {
      return OptionalLong.of(Files.getLastModifiedTime(file).toMillis());
    } catch (IOException e) {
      throw StorageFailureMapper.reading("ask for the time of", file, e);
    }
  }

  @Override
  public Lock lock(String path) {
    Path file = resolve(path);
    return HeldLocks.alone(() -> lockAlone(file));
  }

  private DirectoryLock lockAlone(Path file) {
    try {
      createUnlessThere(file);
      String key = lastingName(file);
      if (!HeldLocks.take(key)) {
        throw locked(file, self() + ", which is this one");
      }
      try {
        return lockFor(key, file);
      } catch (IOException | RuntimeException e) {
        HeldLocks.release(key);
        throw e;
      }
    } catch (IOException e) {
      throw StorageFailureMapper.changing("lock", file, e);
    }
  }

  private void createUnlessThere(Path file) throws IOException {
    if (!Files.exists(file)) {
      try {
        Files.createFile(file, ownerOnlyFile);
      } catch (FileAlreadyExistsException e) {
        // Another process wants the lock as well: one of the two will have it.
        return;
      }
    }
  }

  /** Name of {@code file} that is the same for every path to the file. */
  private static String lastingName(Path file) throws IOException {
    Object key = Files.readAttributes(file, BasicFileAttributes.class).fileKey();
    return key == null ? file.toRealPath().toString() : key.toString();
  }

  private DirectoryLock lockFor(String key, Path file) throws IOException {
    FileChannel channel = opened(FileChannel.open(file, OPEN));
    try {
      if (tryLock(channel) == null) {
        throw locked(file, holder(channel));
      }
    } catch (IOException | RuntimeException e) {
      closeAfter(e, channel);
      throw e;
    }
    tellHolder(channel);
    DirectoryLock lock = new DirectoryLock(key, channel);
    locks.add(lock);
    return lock;
  }

  private static StorageException locked(Path file, String holder) {
    return new StorageException(
        Problem.LOCKED, "cannot lock " + file + ": locked by " + holder);
  }

  @Override
  public void close() {
    closed = true;
    List<DirectoryLock> held;
    synchronized (locks) {
      held = List.copyOf(locks);
    }
    held.forEach(DirectoryLock::close);
    List<FileChannel> open;
    synchronized (channels) {
      open = List.copyOf(channels);
    }
    open.forEach(this::close);
  }

  private FileChannel opened(FileChannel channel) throws IOException {
    channels.add(channel);
    if (closed) {
      channels.remove(channel);
      channel.close();
      throw new ClosedChannelException();
    }
    return channel;
  }

  private void close(FileChannel channel) {
    channels.remove(channel);
    try {
      channel.close();
    } catch (IOException e) {
      throw StorageFailureMapper.changing("close a file of", root, e);
    }
  }

  @Override
  public String toString() {
    return root.toString();
  }

  private static FileAttribute<?>[] rights(String rights) {
    return new FileAttribute<?>[] {
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(rights))
    };
  }

  private void forceDirectory(Path directory) throws IOException {
    if (posix) {
      try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
        channel.force(true);
      }
    }
  }

  private static FileLock tryLock(FileChannel channel) throws IOException {
    try {
      return channel.tryLock();
    } catch (OverlappingFileLockException e) {
      return null; // held by somebody else in this process, who has not locked it through here
    }
  }

  private static String self() {
    return "process " + ProcessHandle.current().pid();
  }

  /** Writes into the file whose lock it is: for people, so that a full disk is no obstacle. */
  private static void tellHolder(FileChannel channel) {
    byte[] self = self().getBytes(StandardCharsets.US_ASCII);
    try {
      channel.write(ByteBuffer.wrap(self), 0);
      channel.truncate(self.length);
    } catch (IOException e) {
      // The lock is held all the same; whoever is refused hears of "an unknown process".
      return;
    }
  }

  private static String holder(FileChannel channel) throws IOException {
    ByteBuffer text = ByteBuffer.allocate(MAX_LOCK_HOLDER_BYTES);
    channel.read(text, 0);
    String holder = new String(text.array(), 0, text.position(), StandardCharsets.US_ASCII);
    return holder.matches("process [0-9]+") ? holder : "an unknown process";
  }

  private void closeAfter(Exception failure, FileChannel channel) {
    channels.remove(channel);
    try {
      channel.close();
    } catch (IOException e) {
      failure.addSuppressed(e);
    }
  }

  private Path resolve(String path) {
    return root.resolve(StoragePaths.check(path));
  }

  private Path resolveDirectory(String path) {
    return root.resolve(StoragePaths.checkDirectory(path));
  }

  /** Closing the channel releases the lock of the operating system. */
  private final class DirectoryLock implements Lock {
    private final String key;
    private final FileChannel channel;

    private DirectoryLock(String key, FileChannel channel) {
      this.key = key;
      this.channel = channel;
    }

    @Override
    public void close() {
      if (locks.remove(this)) {
        try {
          DirectoryStorage.this.close(channel);
        } finally {
          HeldLocks.release(key);
        }
      }
    }
  }
}
