package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A store, and an empty file into which a snippet must write a backup. */
public abstract class Backups extends Stock {
  protected final Path file = emptyFile();

  private static Path emptyFile() {
    try {
      return Files.createTempFile("quorate-snippet", ".backup");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void after() throws IOException {
    long bytes = Files.size(file);
    Files.delete(file);
    super.after();
    assertThat(bytes).isPositive();
  }
}
