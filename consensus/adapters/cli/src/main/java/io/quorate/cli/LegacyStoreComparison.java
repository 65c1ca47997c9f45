package io.quorate.cli;

import io.quorate.core.admin.Recoverable.Comparison;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.BlockStream;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.status.ReportedComponent;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;

/**
 * Compares an archive with a store on nodes up to 0f55ed9e. These nodes cannot compare, so the
 * command reads their backup of the store, in the formats of those releases.
 */
record LegacyStoreComparison(
    ClusterSession session, RestoreTargets targets, ReportedComponent part) {
  private static final List<String> KINDS =
      List.of("coordination", "store", "sharded", "quorum", "eventual", "merging");
  private static final int STRONG_MAGIC = 0x51525331;
  private static final int LEADERLESS_MAGIC = 0x51424b31;
  private static final int LEADERLESS_ITEM = 1;
  private static final int MAX_BLOCK_BYTES = 1 << 30;

  static boolean includes(ReportedComponent part) {
    return !part.status().recoverable() && KINDS.contains(part.kind());
  }

  /** Adds the differences between the store and {@code archive} to {@code newer}. */
  void compare(VerifiedArchive archive, MergeEffects newer) throws IOException {
    try (KeyDigests saved = new KeyDigests();
        KeyDigests present = new KeyDigests()) {
      readSaved(archive, saved);
      if (part.kind().equals("sharded")) {
        for (String group : targets.inventory().groupsOf(part)) {
          readPresent(
              part.on(targets.inventory().leaderOf(group).node()),
              Report.of("groups", List.of(group)),
              present);
        }
      } else {
        readPresent(part, Report.EMPTY, present);
      }
      Comparison found = saved.compareWith(present);
      // A merge never reverts a value.
      long reverted = part.kind().equals("merging") ? 0 : found.changed();
      newer.add(
          part.title(),
          present.count(),
          new Comparison(found.equal(), reverted, found.missing(), 0));
    }
  }

  private void readSaved(VerifiedArchive archive, KeyDigests into) throws IOException {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(archive.path()))) {
      ArchiveFormat.Reader reader = new ArchiveFormat.Reader(in);
      for (var title = reader.nextSection(); title.isPresent(); title = reader.nextSection()) {
        InputStream section = new ChunkStream(reader::nextChunk);
        if (title.get().equals(part.title())) {
          read(section, into);
        }
        section.transferTo(OutputStream.nullOutputStream());
      }
    }
  }

  private void readPresent(ReportedComponent holder, Report arguments, KeyDigests into)
      throws IOException {
    try (BackupTransfer transfer =
        new BackupTransfer(session, holder, session.act(holder, "backup", arguments))) {
      InputStream backup =
          new ChunkStream(
              () ->
                  Optional.of(session.await(transfer.read()))
                      .filter(next -> next.has("chunk"))
                      .map(next -> next.bytes("chunk")));
      read(backup, into);
      backup.transferTo(OutputStream.nullOutputStream());
      transfer.markEnded();
    }
  }

  private void read(InputStream in, KeyDigests into) throws IOException {
    if (ArchiveLayer.SCANNED.includes(part)) {
      readLeaderless(new BlockStream.Reader(in, LEADERLESS_MAGIC, "backup", MAX_BLOCK_BYTES), into);
    } else {
      // The backup of shards begins with a version byte.
      in.skipNBytes(part.kind().equals("sharded") ? 1 : 0);
      readStrong(new BlockStream.Reader(in, STRONG_MAGIC, "backup", MAX_BLOCK_BYTES), into);
    }
  }

  private static void readLeaderless(BlockStream.Reader blocks, KeyDigests into)
      throws IOException {
    for (ByteReader item = new ByteReader(blocks.next());
        item.uint8() == LEADERLESS_ITEM;
        item = new ByteReader(blocks.next())) {
      byte[] key = item.block();
      boolean expires = item.varint() != 0;
      into.add(key, item.block(), expires);
    }
  }

  private void readStrong(BlockStream.Reader blocks, KeyDigests into) throws IOException {
    List<String> only = targets.arguments(part.title()).texts("only");
    for (byte[] block = blocks.next(); block.length > 0; block = blocks.next()) {
      for (ByteReader items = new ByteReader(block); items.remaining() > 0; ) {
        byte[] key = items.block();
        byte[] value = items.block();
        boolean expires = items.varint() != 0;
        String text = new String(key, StandardCharsets.ISO_8859_1);
        if (only.isEmpty()
            || only.stream().anyMatch(name -> text.startsWith("store/" + name + "/"))) {
          into.add(key, value, expires);
        }
      }
    }
  }
}
