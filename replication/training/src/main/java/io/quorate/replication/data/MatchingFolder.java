package io.quorate.replication.data;

import io.quorate.core.Registration;
import io.quorate.replication.data.listing.TableFiles;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Predicate;

/** The files of another folder whose names match a pattern. */
final class MatchingFolder implements DataFolder {
  private final DataFolder folder;
  private final String pattern;
  private final Predicate<String> matcher;

  MatchingFolder(DataFolder folder, String pattern) {
    this.folder = folder;
    this.pattern = pattern;
    this.matcher = PathFolder.matcher(pattern);
  }

  @Override
  public List<String> files() throws IOException {
    try {
      return folder.files().stream().filter(matcher).toList();
    } catch (TableFiles.RefusedListingException e) {
      return e.select(matcher);
    }
  }

  @Override
  public long bytes(String file) throws IOException {
    return folder.bytes(file);
  }

  @Override
  public String revision(String file) throws IOException {
    return folder.revision(file);
  }

  @Override
  public InputStream open(String file, long from) throws IOException {
    return folder.open(file, from);
  }

  @Override
  public Registration retain(String file, long from, long to) throws IOException {
    return folder.retain(file, from, to);
  }

  @Override
  public OptionalLong version() {
    return folder.version();
  }

  @Override
  public DataFolder atVersion(long version) throws IOException {
    return folder.atVersion(version).matching(pattern);
  }

  @Override
  public String toString() {
    return folder + " that match " + pattern;
  }
}
