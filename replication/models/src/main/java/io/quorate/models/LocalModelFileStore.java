package io.quorate.models;

import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The verified copies that loaders open and other replicas read. A copy is named {@code
 * NAME/VERSION}. Owned by the scope.
 */
final class LocalModelFileStore {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);

  /** Has only copies, and may be deleted while the node is down. */
  static final String WORK = "quorate-models-work";

  static final int CHUNK_BYTES = 16 << 10;
  private static final String OPEN = WORK + "/open";

  /** A manifest is written last, so it marks a whole copy. */
  private static final String MANIFESTS = WORK + "/manifests";

  private static final int MAX_MANIFEST_BYTES = 1 << 24;

  private final Scope scope;
  private final Storage storage;
  private final Executor disk;
  private final Executor uploads;
  private final SortedMap<String, ModelVersionManifest> held = new TreeMap<>();

  LocalModelFileStore(RegistryContext context) {
    this.scope = context.scope();
    this.storage = context.environment().storage();
    this.disk = context.environment().blockingExecutor(WORK);
    this.uploads = context.environment().blockingExecutor("models-uploads");
  }

  static String folderOf(String files) {
    return OPEN + "/" + files;
  }

  List<String> held() {
    return List.copyOf(held.keySet());
  }

  /** Offers a whole copy to other replicas, and returns it for a loader. */
  ModelFiles hold(String name, String version, ModelVersionManifest manifest) {
    String files = name + "/" + version;
    held.put(files, manifest);
    return new ModelFiles(storage, folderOf(files), name, version, manifest.sizes());
  }

  /** The copy that an earlier process has left, if it is intact. */
  CompletableFuture<Optional<ModelVersionManifest>> recover(String files, String digest) {
    return scope
        .<Optional<ModelVersionManifest>>blocking(
            disk,
            () -> {
              Optional<ModelVersionManifest> found =
                  ChecksummedFile.find(storage, MANIFESTS + "/" + files, MAX_MANIFEST_BYTES)
                      .map(ModelVersionManifest::read)
                      .filter(manifest -> manifest.digest().equals(digest));
              if (found.isPresent()) {
                requireIntact(files, found.get());
              }
              return found;
            })
        .exceptionally(damage -> {
          log.warn(
              "copy of a model is fetched again files={} reason={}",
              files,
              FailureInspector.reason(damage));
          return Optional.empty();
        });
  }

  /** Fails with a {@link RefusedException} unless the written files match the manifest. */
  CompletableFuture<ModelVersionManifest> verify(String files, ModelVersionManifest manifest) {
    return scope.blocking(
        disk,
        () -> {
          requireIntact(files, manifest);
          return manifest;
        });
  }

  private void requireIntact(String files, ModelVersionManifest manifest) throws IOException {
    for (ModelVersionManifest.Item item : manifest.items()) {
      MessageDigest sum = ModelVersionManifest.sha256();
      try (InputStream in =
          new DigestInputStream(
              StorageStreams.read(storage, folderOf(files) + "/" + item.name()), sum)) {
        in.transferTo(OutputStream.nullOutputStream());
      }
      if (!HexFormat.of().formatHex(sum.digest()).equals(item.sha256())) {
        throw new RefusedException("the file " + item.name() + " does not match its SHA-256");
      }
    }
  }

  /** Makes a copy outlive a power failure, so that a member can serve without other nodes. */
  CompletableFuture<ModelVersionManifest> keep(String files, ModelVersionManifest manifest) {
    String path = MANIFESTS + "/" + files;
    return scope.blocking(
        disk,
        () -> {
          manifest
              .items()
              .forEach(item -> StorageStreams.force(storage, folderOf(files) + "/" + item.name()));
          storage.createDirectories(path.substring(0, path.lastIndexOf('/')));
          ChecksummedFile.write(storage, path, manifest.encode());
          StorageStreams.force(storage, path);
          return manifest;
        });
  }

  /** Replaces the copy by empty files. */
  CompletableFuture<ModelVersionManifest> create(String files, ModelVersionManifest manifest) {
    return scope.blocking(
        disk,
        () -> {
          deleteCopy(files);
          for (ModelVersionManifest.Item item : manifest.items()) {
            StorageStreams.write(storage, folderOf(files) + "/" + item.name()).close();
          }
          return manifest;
        });
  }

  CompletableFuture<?> write(
      String files, ModelVersionManifest.Item item, long offset, byte[] chunk) {
    return scope.blocking(
        disk,
        Executors.callable(() -> {
          try (StorageFile file = storage.open(folderOf(files) + "/" + item.name())) {
            file.write(offset, ByteBuffer.wrap(chunk));
          }
        }));
  }

  ModelVersionManifest manifest(String files) {
    return Optional.ofNullable(held.get(files))
        .orElseThrow(() -> new RefusedException("the node has no copy of " + Text.quote(files)));
  }

  CompletableFuture<byte[]> read(RegistryMessage.ReadChunk request) {
    List<ModelVersionManifest.Item> items = manifest(request.files()).items();
    if (request.index() >= items.size()
        || request.offset() < 0
        || request.offset() > items.get(request.index()).bytes()) {
      throw new RefusedException(
          request.files() + " has no offset " + request.offset() + " in file " + request.index());
    }
    ModelVersionManifest.Item item = items.get(request.index());
    return scope.blocking(
        uploads,
        () -> {
          byte[] chunk = new byte[(int) Math.min(CHUNK_BYTES, item.bytes() - request.offset())];
          try (StorageFile file =
              storage.openToRead(folderOf(request.files()) + "/" + item.name())) {
            file.read(request.offset(), ByteBuffer.wrap(chunk));
          }
          return chunk;
        });
  }

  /** Removes the folder of a copy from a loader's message, to leave room for the cause. */
  String withoutFolder(String message, String files) {
    return storage
        .locate(folderOf(files))
        .map(folder -> message.replace(folder + folder.getFileSystem().getSeparator(), ""))
        .orElse(message);
  }

  void delete(String files) {
    held.remove(files);
    tidy(() -> deleteCopy(files));
  }

  /** Deletes the copies that earlier processes have left, and that are not {@code wanted}. */
  void sweep(Set<String> wanted) {
    tidy(() -> {
      for (String name : storage.exists(OPEN) ? storage.list(OPEN) : List.<String>of()) {
        storage.list(OPEN + "/" + name).stream()
            .map(version -> name + "/" + version)
            .filter(files -> !wanted.contains(files))
            .forEach(this::deleteCopy);
      }
    });
  }

  private void deleteCopy(String files) {
    storage.delete(MANIFESTS + "/" + files);
    StorageStreams.deleteAll(storage, folderOf(files));
  }

  /** Runs a deletion after all earlier writes, and logs its failure. */
  void tidy(Runnable deletion) {
    scope.then(
        scope.blocking(disk, Executors.callable(deletion)),
        (done, failure) -> {
          if (failure != null && !scope.isClosed()) {
            log.warn("copies of models not deleted reason={}", FailureInspector.reason(failure));
          }
        });
  }
}
