package io.quorate.models;

import java.util.List;
import java.util.Optional;

/**
 * One model as one node sees it.
 *
 * @param versions the published versions that are kept, the oldest first
 * @param main the version that all users outside the candidate's share should get
 * @param candidate the version that is being released, or has a share that stays
 * @param percent the candidate's share of the users; 0 while the replicas load it
 * @param serving the version that this node gives in place of {@code main}; differs from it only
 *     until {@code main} is loaded here
 * @param loaded the versions that are loaded on this node
 * @param problem the reason why this node lacks a version that it should have, or the failures that
 *     its callers see
 */
public record ModelStatus(
    String name,
    List<String> versions,
    Optional<String> main,
    Optional<String> candidate,
    double percent,
    Optional<String> serving,
    List<String> loaded,
    Optional<String> problem) {
  public ModelStatus {
    versions = List.copyOf(versions);
    loaded = List.copyOf(loaded);
  }
}
