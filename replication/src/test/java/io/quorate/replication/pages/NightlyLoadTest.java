package io.quorate.replication.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the program that loads profiles into a store and exports them. */
class NightlyLoadTest {
  private static final int PROFILES = Scale.of(100_000, 1_000_000);

  @Test
  void a_plain_loop_stores_all_profiles_and_all_are_exported(@TempDir Path directory)
      throws Exception {
    NightlyLoad.main(new String[] {directory.toString(), "" + PROFILES});

    List<String> lines = Files.readAllLines(directory.resolve("export"));
    assertThat(lines).hasSize(PROFILES).doesNotHaveDuplicates().contains("user-96,likes item 96");
  }
}
