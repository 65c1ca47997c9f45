package io.quorate.consensus.bench;

import com.github.kagkarlsson.scheduler.Scheduler;
import com.github.kagkarlsson.scheduler.task.helper.OneTimeTask;
import com.github.kagkarlsson.scheduler.task.helper.Tasks;
import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.IntConsumer;

/** Jobs of db-scheduler on one PostgreSQL server, with its usual settings. */
final class PostgresPeer implements AutoCloseable {
  /** From the manual of db-scheduler. */
  private static final String TABLE =
      """
      create table scheduled_tasks (
        task_name text not null,
        task_instance text not null,
        task_data bytea,
        execution_time timestamp with time zone not null,
        picked boolean not null,
        picked_by text,
        last_success timestamp with time zone,
        last_failure timestamp with time zone,
        consecutive_failures int,
        last_heartbeat timestamp with time zone,
        version bigint not null,
        priority smallint,
        primary key (task_name, task_instance));
      create index execution_time_idx on scheduled_tasks (execution_time);
      """;

  private static final int WORKERS = 16;

  private final Process server;
  private final HikariDataSource database;
  private final ExecutorService callers = Executors.newFixedThreadPool(WORKERS);
  private Scheduler scheduler;

  PostgresPeer(Path directory) throws Exception {
    Path data = directory.resolve("data");
    Files.createDirectories(directory);
    int port = InstalledServerLauncher.freePort();
    InstalledServerLauncher.run(
        directory, List.of("initdb", "-U", "bench", "-A", "trust", "-D", data.toString()));
    server =
        InstalledServerLauncher.start(
            directory,
            List.of(
                "postgres", "-D", data.toString(), "-h", "127.0.0.1", "-p", "" + port, "-k", ""),
            port);
    HikariConfig config = new HikariConfig();
    config.setJdbcUrl("jdbc:postgresql://127.0.0.1:" + port + "/postgres");
    config.setUsername("bench");
    config.setMaximumPoolSize(2 * WORKERS);
    database = new HikariDataSource(config);
    try (Connection connection = database.getConnection();
        Statement statement = connection.createStatement()) {
      statement.execute(TABLE);
    }
  }

  /** Starts 16 threads that look for jobs every 100 ms; the usual interval is 10 s. */
  CoordinationTable.Jobs start(IntConsumer run) {
    OneTimeTask<Void> task =
        Tasks.oneTime("job")
            .execute((instance, context) -> run.accept(Integer.parseInt(instance.getId())));
    scheduler =
        Scheduler.create(database, task)
            .threads(WORKERS)
            .pollingInterval(Duration.ofMillis(100))
            .pollUsingLockAndFetch(1.0, 4.0)
            .build();
    scheduler.start();
    return (job, time) ->
        CompletableFuture.runAsync(
            () -> scheduler.schedule(task.instance("" + job), time), callers);
  }

  @Override
  public void close() throws IOException, InterruptedException {
    if (scheduler != null) {
      scheduler.stop();
    }
    callers.shutdown();
    database.close();
    server.destroy();
    server.waitFor();
  }
}
