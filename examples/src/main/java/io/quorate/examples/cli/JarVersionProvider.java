package io.quorate.examples.cli;

import picocli.CommandLine.IVersionProvider;

/** Provides the release number from the manifest of the jar. */
public final class JarVersionProvider implements IVersionProvider {
  @Override
  public String[] getVersion() {
    String version = JarVersionProvider.class.getPackage().getImplementationVersion();
    return new String[] {"quorate " + (version == null ? "(development build)" : version)};
  }
}
