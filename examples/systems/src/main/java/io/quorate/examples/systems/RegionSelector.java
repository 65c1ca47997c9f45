package io.quorate.examples.systems;

/** Selects the region for a client. */
interface RegionSelector extends AutoCloseable {
  /**
   * Returns the name of the region for a client.
   *
   * @param home the region whose network the client is in
   */
  String regionFor(String home) throws Exception;

  /** Returns whether all regions serve all of their clients. */
  boolean isSettled();

  @Override
  void close();
}
