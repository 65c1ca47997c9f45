package io.quorate.replication.training.node;

import io.quorate.core.admin.Report;
import io.quorate.core.status.ComponentDetail;
import io.quorate.replication.training.core.RunChangeRule;
import java.util.Optional;

/**
 * One node's request for the next attempt of its job. It exists only in the node's memory and in
 * its report, so it ends with the process.
 *
 * @param after the attempt that the node has compared its arguments with
 * @param laterRun the requested run; 0 for a change or a retry of the present one
 * @param arguments equal on all nodes that request the same change
 * @param summary the request as operators see it
 */
record RunRequest(long after, long laterRun, String arguments, String summary) {
  /** The summary of a request that changes nothing. */
  static final String RETRY = "a retry";

  static RunRequest ofRun(long after, long run) {
    return new RunRequest(after, run, "", "run " + run);
  }

  /** Reads the request for the attempt {@code after} from a node's report of the job. */
  static Optional<RunChangeRule.Request> from(ComponentDetail.Training job, long after) {
    if (job.awaitedRun().isPresent()) {
      return Optional.of(new RunChangeRule.Request(job.awaitedRun().get(), ""));
    }
    return job.requestedAfter()
        .filter(attempt -> attempt == after)
        .map(attempt -> new RunChangeRule.Request(0, job.requestedArguments()));
  }

  Report report() {
    Report report = Report.of("request", summary);
    return laterRun > 0
        ? report.with("awaitedRun", laterRun)
        : report.with("requestedAfter", after).with("requestedArguments", arguments);
  }
}
