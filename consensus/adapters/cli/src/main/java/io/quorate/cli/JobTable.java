package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ReportedComponent;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Shows the progress and the outcome of training jobs. */
final class JobTable {
  /** Orders the reports of one job by their progress. Only the master counts each step. */
  private static final Comparator<Report> PROGRESS =
      Comparator.<Report>comparingLong(job -> job.number("attempt"))
          .thenComparing(job -> !job.text("state").equals("running"))
          .thenComparingLong(job -> job.number("step"));

  static final String HEADER = "JOB,RUN,STATE,STEP,NODES,CAUSE";

  private JobTable() {}

  static List<Report> jobs(ClusterSurvey survey) {
    return survey.components(part -> part.kind().equals("training")).stream()
        .map(JobTable::newest)
        .toList();
  }

  private static Report newest(List<ReportedComponent> parts) {
    return parts.stream()
        .map(part -> Report.from(part.fields()).with("job", part.name()))
        .max(PROGRESS)
        .orElseThrow()
        .with("requests", Optional.of(requests(parts)).filter(all -> !all.isEmpty()));
  }

  private static List<String> requests(List<ReportedComponent> parts) {
    return parts.stream()
        .filter(part -> part.fields().containsKey("request"))
        .map(part -> part.node() + " waits for " + part.fields().get("request"))
        .toList();
  }

  /** Earlier releases report no state. */
  static List<String> cells(Report job) {
    List<String> causes = new ArrayList<>(job.texts("requests"));
    if (job.has("cause")) {
      causes.add(0, job.text("cause"));
    }
    return List.of(
        job.text("job"),
        job.number("run") > 0 ? Long.toString(job.number("run")) : "-",
        job.has("state") ? job.text("state") : "unknown",
        job.has("step")
            ? job.number("step") + (job.has("steps") ? " of " + job.number("steps") : "")
            : "-",
        String.join(", ", job.texts("participants")),
        causes.isEmpty() ? "-" : String.join("; ", causes));
  }
}
