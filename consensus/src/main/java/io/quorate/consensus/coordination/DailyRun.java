package io.quorate.consensus.coordination;

import java.time.ZonedDateTime;

/**
 * One run of a daily job.
 *
 * <p>A run holds the lock {@code lock/daily/NAME}. The command {@code quorate release} does not
 * stop the run, which requests its lock again. Restoring a backup of {@code Coordination.all()}
 * into the same cluster repeats no run that has ended. If several runs were missed, {@code due} is
 * the latest of them. Without a {@code Cluster}, close the job or its {@code Coordination} before
 * the job's resources: a closing environment waits for a run for only 0.5 s, or longer over slow
 * links.
 *
 * @param due the scheduled time of the run; earlier than now if all processes were down
 * @param fencingToken higher than that of every earlier run of the job: if a process is suspended
 *     during a run, and another process repeats the run, the repetition has the higher token
 */
public record DailyRun(ZonedDateTime due, long fencingToken) {}
