package io.quorate.cli;

import io.quorate.core.OperationException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.HealthFinding;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.ReportedRaftGroup;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** The problems and warnings of replicated topics, for {@code doctor}. */
record TopicFindings(List<HealthFinding> problems, List<String> warnings) {
  /** Examines the topics that have a leader; other findings name those that have none. */
  static TopicFindings of(ClusterSession session, ClusterSurvey survey, Duration timeout) {
    TopicFindings findings = new TopicFindings(new ArrayList<>(), new ArrayList<>());
    for (List<ReportedComponent> parts : survey.components(part -> part.kind().equals("topics"))) {
      ReportedComponent bus = survey.best(parts);
      if (survey.group(bus.status().group()).flatMap(ReportedRaftGroup::leader).isEmpty()) {
        continue;
      }
      try {
        findings.add(
            bus.name(), session.await(session.begin(bus, "topics", Report.EMPTY, timeout)));
      } catch (OperationException e) {
        findings.warnings.add("The topics " + bus.name() + " were not examined: " + e.getMessage());
      }
    }
    return findings;
  }

  private void add(String bus, Report report) {
    report.reports("topics").forEach(topic -> addTopic(bus, topic));
  }

  private void addTopic(String bus, Report topic) {
    String name = topic.text("topic");
    long letters = topic.number("deadLetters");
    String holds = "Topic " + name + " holds " + UnitFormat.count(letters, "dead letter") + ".";
    if (letters > 0 && topic.flag("needsOperator")) {
      problems.add(
          new HealthFinding(
                  holds,
                  "A subscriber has rejected these messages, or failed in every attempt.",
                  "Read them with peek, and fix the cause. Then discard them, or return them:")
              .run("resend", name, "--bus", bus));
    } else if (letters > 0) {
      warnings.add(holds);
    }
    if (topic.flag("unread") && letters == 0) {
      warnings.add(
          "Topic "
              + name
              + " has no subscriber, and keeps its messages until it is full."
              + " If it needs none, change it to DROP_OLDEST.");
    } else if (topic.flag("overdue") && letters == 0) {
      warnings.add(
          "Topic "
              + name
              + " keeps expired messages for a subscriber. Drop the groups that will not return."
              + " If maxAge must erase data, change the topic to DROP_OLDEST.");
    }
  }
}
