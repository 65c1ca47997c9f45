package io.quorate.torch.archive;

import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.LocalDateTime;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.UUID;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import java.util.zip.CRC32;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * An open {@code .pt2} file: the ZIP archive that AOTInductor writes, with a further folder.
 * Thread-safe. The checksum of each entry is verified when it is read.
 *
 * <table>
 *   <caption>Format 1, below the archive's top folder</caption>
 *   <tr><th>entry<th>contents
 *   <tr><td>{@code data/aotinductor/model/NAME.wrapper.so}<td>the program, which takes the weights
 *       and then the inputs. A program with inputs has the guards' marks as its last result
 *   <tr><td>{@code quorate/manifest.properties}<td>{@code format}, {@code kind}, the machine that
 *       the program needs, and sections such as {@code input.0.shape}, with their count in {@code
 *       inputs}
 *   <tr><td>{@code quorate/weights/N}<td>the elements of weight N, row-major and little-endian
 *   <tr><td>{@code quorate/graphs.so}<td>optional: the functions for CUDA graphs
 * </table>
 */
public final class PackageFile implements AutoCloseable {
  /** The largest part of a weight that {@link #readWeight} passes at once. */
  public static final int CHUNK_BYTES = 1 << 20;

  private static final int FORMAT = 1;
  private static final String MANIFEST = "manifest.properties";
  private static final String REMEDY = ": export the network with quorate_torch";

  private final Path path;
  private final ZipFile zip;
  private final String folder;
  private final Manifest manifest;

  private PackageFile(Path path, ZipFile zip, String kind) throws IOException {
    this.path = path;
    this.zip = zip;
    ZipEntry entry =
        endingWith("/quorate/" + MANIFEST)
            .orElseThrow(() -> new IllegalArgumentException(path + " has no signature" + REMEDY));
    this.folder = entry.getName().substring(0, entry.getName().length() - MANIFEST.length());
    Properties entries = new Properties();
    InputStream text = new ByteArrayInputStream(bytesOf(entry));
    try {
      entries.load(text);
    } catch (IllegalArgumentException e) {
      throw damaged("its manifest has a malformed escape");
    }
    this.manifest = new Manifest(path, entries, "");
    if (manifest.integer("format") > FORMAT) {
      throw new IllegalArgumentException(
          "%s was written by a newer release: it has the format %d, and this release reads %d"
              .formatted(path, manifest.integer("format"), FORMAT));
    }
    if (!manifest.text("kind").equals(kind)) {
      throw new IllegalArgumentException(
          "%s must be a %s program, was a %s program".formatted(path, kind, manifest.text("kind")));
    }
  }

  /**
   * Opens a package.
   *
   * @param kind {@code serving}, {@code gradient} or {@code update}
   * @throws IllegalArgumentException if the file is no package of that kind
   * @throws UncheckedIOException if it cannot be read
   */
  public static PackageFile open(Path path, String kind) {
    try {
      ZipFile zip = new ZipFile(path.toFile());
      try {
        return new PackageFile(path, zip, kind);
      } catch (IOException | RuntimeException e) {
        zip.close();
        throw e;
      }
    } catch (ZipException e) {
      throw new IllegalArgumentException(
          path + " is no complete .pt2 package (" + e.getMessage() + ")" + REMEDY, e);
    } catch (IOException e) {
      throw unreadable(path, e);
    }
  }

  public Path path() {
    return path;
  }

  public Manifest manifest() {
    return manifest;
  }

  /** The shared library of the program. */
  public byte[] program() {
    return bytesOf(endingWith(".wrapper.so").orElseThrow(() -> damaged("it has no program")));
  }

  /** The shared library for CUDA graphs, if the program can be recorded. */
  public Optional<byte[]> graphLibrary() {
    return Optional.ofNullable(zip.getEntry(folder + "graphs.so")).map(this::bytesOf);
  }

  /** Passes each chunk of a weight, with its offset in bytes. A chunk has whole elements. */
  public void readWeight(int index, TensorSpec weight, ObjLongConsumer<MemorySegment> chunks) {
    ZipEntry entry = zip.getEntry(weightEntry(index));
    if (entry == null || entry.getSize() != weight.bytes()) {
      throw damaged("the weight " + weight.name() + " must have " + weight.bytes() + " bytes");
    }
    read(entry, chunks);
  }

  /**
   * Writes a copy in which some weights have other elements, and then moves it to {@code target}.
   *
   * @param weights the new bytes, by the index of the weight
   */
  public void writeCopy(Path target, Map<Integer, Supplier<byte[]>> weights) throws IOException {
    Path partial = target.resolveSibling("." + UUID.randomUUID() + ".partial");
    Map<String, Supplier<byte[]>> replaced = new HashMap<>();
    weights.forEach((index, bytes) -> replaced.put(weightEntry(index), bytes));
    try {
      try (OutputStream file = new BufferedOutputStream(Files.newOutputStream(partial), 1 << 16);
          ZipOutputStream out = new ZipOutputStream(file)) {
        out.setLevel(Deflater.NO_COMPRESSION);
        for (ZipEntry entry : Collections.list(zip.entries())) {
          ZipEntry copy = new ZipEntry(entry.getName());
          copy.setTimeLocal(LocalDateTime.of(2000, 1, 1, 0, 0)); // for equal bytes
          out.putNextEntry(copy);
          out.write(replaced.getOrDefault(entry.getName(), () -> bytesOf(entry)).get());
        }
      }
      Files.move(partial, target, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(partial);
    }
  }

  private String weightEntry(int index) {
    return folder + "weights/" + index;
  }

  private Optional<ZipEntry> endingWith(String suffix) {
    return zip.stream().filter(entry -> entry.getName().endsWith(suffix)).findFirst().map(e -> e);
  }

  private byte[] bytesOf(ZipEntry entry) {
    var bytes = new ByteArrayOutputStream();
    read(entry, (chunk, _) -> bytes.writeBytes(chunk.toArray(ValueLayout.JAVA_BYTE)));
    return bytes.toByteArray();
  }

  private void read(ZipEntry entry, ObjLongConsumer<MemorySegment> chunks) {
    CRC32 checksum = new CRC32();
    byte[] chunk = new byte[Math.clamp(entry.getSize(), 1, CHUNK_BYTES)];
    try (InputStream in = zip.getInputStream(entry)) {
      for (long offset = 0; offset < entry.getSize(); offset += chunk.length) {
        int count = (int) Math.min(chunk.length, entry.getSize() - offset);
        if (in.readNBytes(chunk, 0, count) < count) {
          throw damaged(entry.getName() + " ends early");
        }
        checksum.update(chunk, 0, count);
        chunks.accept(MemorySegment.ofArray(chunk).asSlice(0, count), offset);
      }
    } catch (IOException e) {
      throw unreadable(path, e);
    }
    if (checksum.getValue() != entry.getCrc()) {
      throw damaged(entry.getName() + " has a wrong checksum");
    }
  }

  private IllegalArgumentException damaged(String problem) {
    return new IllegalArgumentException(path + " is damaged: " + problem);
  }

  private static UncheckedIOException unreadable(Path path, IOException cause) {
    return new UncheckedIOException("cannot read " + path + ": " + cause, cause);
  }

  @Override
  public void close() {
    try {
      zip.close();
    } catch (IOException e) {
      throw unreadable(path, e);
    }
  }
}
