package io.quorate.core.status;

import io.quorate.core.catalog.ComponentId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The members of a component that do not serve the component.
 *
 * @param outage true if too few members are left for any quorum
 * @param pending true if the component is new, and no node has served it yet
 */
public record ComponentCoverageGap(
    ComponentId id,
    List<String> unreachable,
    List<String> unopened,
    List<String> unready,
    boolean outage,
    boolean pending) {
  /** Compares the members that most {@code parts} name with the reports of these members. */
  static Optional<ComponentCoverageGap> of(ClusterSurvey survey, List<ReportedComponent> parts) {
    ComponentId id = parts.get(0).id();
    ComponentStatus known = mostCommon(parts);
    List<String> unreachable = new ArrayList<>();
    List<String> unopened = new ArrayList<>();
    List<String> unready = new ArrayList<>();
    for (String member : known.members()) {
      Optional<ReportedComponent> own =
          parts.stream().filter(part -> part.node().equals(member)).findFirst();
      if (own.isPresent()) {
        if (!own.get().status().isReady()) {
          unready.add(member);
        }
      } else {
        (survey.isUp(member) ? unopened : unreachable).add(member);
      }
    }
    int missing = unreachable.size() + unopened.size() + unready.size();
    boolean outage =
        known.spare().filter(spare -> known.members().size() - missing <= spare).isPresent();
    return missing == 0 || !known.conditions().containsKey(HealthAspect.SERVING)
        ? Optional.empty()
        : Optional.of(
            new ComponentCoverageGap(
                id, unreachable, unopened, unready, outage, survey.isPending(id.toString())));
  }

  /** A node that has left may name former members. */
  private static ComponentStatus mostCommon(List<ReportedComponent> parts) {
    Map<List<String>, Integer> counts = new LinkedHashMap<>();
    ComponentStatus best = parts.get(0).status();
    int most = 0;
    for (ReportedComponent part : parts) {
      List<String> members = part.status().members();
      int count = members.isEmpty() ? 0 : counts.merge(members, 1, Integer::sum);
      if (count > most) {
        most = count;
        best = part.status();
      }
    }
    return best;
  }
}
