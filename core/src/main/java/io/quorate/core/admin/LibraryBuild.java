package io.quorate.core.admin;

import java.io.IOException;
import java.io.InputStream;
import java.util.Properties;
import org.slf4j.LoggerFactory;

/**
 * The version and commit of this library; each is {@code unknown} if the build did not record it.
 * They come from a resource, since shading replaces the manifest and the module path ignores it.
 */
record LibraryBuild(String version, String commit) {
  static final LibraryBuild CURRENT = read();

  private static LibraryBuild read() {
    Properties build = new Properties();
    try (InputStream in = LibraryBuild.class.getResourceAsStream("build.properties")) {
      if (in != null) {
        build.load(in);
      }
    } catch (IOException e) {
      LoggerFactory.getLogger(LibraryBuild.class).warn("version of the library not readable", e);
    }
    return new LibraryBuild(
        build.getProperty("version", "unknown"), build.getProperty("commit", "unknown"));
  }
}
