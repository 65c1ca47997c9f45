package io.quorate.core.lsm;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.storage.Storage;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class BatchFilesTest {
  private final Storage storage = Storage.inMemory();
  private final SplittableRandom random = new SplittableRandom(1);
  private final byte[] array = {0, 1, 2, 3, 4, 5};
  private RunFolder folder;
  private BatchFiles files;

  BatchFilesTest() {
    storage.createDirectories("group");
    start();
    folder.restore(List.of());
    files.recovered(List.of());
  }

  private void start() {
    folder = new RunFolder(storage, "group", Runnable::run, Runnable::run, random::nextLong);
    files = new BatchFiles(folder);
  }

  private FileExtent write(int from, int length) {
    ByteBuffer[] pieces = {ByteBuffer.wrap(array, from, length)};
    return files.write(List.of(files.announce(pieces))).getFirst();
  }

  private BatchFile fileOf(int index) {
    return files.find(array, index, 1).orElseThrow().file().orElseThrow();
  }

  @Test
  void bytes_are_found_by_their_array_and_not_by_their_content() {
    write(4, 2);
    FileExtent second = write(1, 2);

    assertThat(second.read(storage)).containsExactly(1, 2);
    assertThat(files.find(array, 5, 1).orElseThrow().positionOf(5)).isEqualTo(1);
    assertThat(files.find(array, 2, 1).orElseThrow().positionOf(2)).isEqualTo(3);
    assertThat(files.find(array, 2, 2)).isEmpty();
    assertThat(files.find(array.clone(), 2, 1)).isEmpty();
  }

  @Test
  void a_file_of_a_snapshot_gets_no_further_batch_and_outlives_the_log() {
    FileExtent first = write(0, 2);
    RunFile complete = fileOf(0).complete();
    folder.beginSnapshot(List.of(complete.name()));

    FileExtent second = write(2, 2);
    files.release(List.of(first, second));

    assertThat(complete).isEqualTo(new RunFile(first.name(), 2, first.crc()));
    assertThat(storage.list("group")).containsExactly(first.name());
    folder.durable(folder.beginSnapshot(List.of()));
    assertThat(storage.list("group")).isEmpty();
  }

  @Test
  void a_start_deletes_only_the_files_that_the_recovered_log_does_not_need() {
    write(0, 2);
    fileOf(0).complete();
    FileExtent needed = write(2, 2);

    start();
    folder.restore(List.of());
    assertThat(storage.list("group")).hasSize(2);
    files.recovered(List.of(needed));

    assertThat(storage.list("group")).containsExactly(needed.name());
  }

  @Test
  void a_released_file_stays_if_the_snapshot_could_not_be_read() {
    FileExtent extent = write(0, 2);

    start();
    files.recovered(List.of(extent));
    files.release(List.of(extent));

    assertThat(storage.list("group")).containsExactly(extent.name());
  }
}
