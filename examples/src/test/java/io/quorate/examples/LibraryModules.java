package io.quorate.examples;

import java.util.List;

/** The folders of the library's modules, without the model registry and the adapters. */
public final class LibraryModules {
  public static final List<String> FOLDERS =
      List.of(
          "core",
          "core/simulator",
          "core/swim",
          "core/topics",
          "partitioning",
          "resilience",
          "resilience/serving",
          "consensus",
          "replication",
          "replication/training");

  private LibraryModules() {}
}
