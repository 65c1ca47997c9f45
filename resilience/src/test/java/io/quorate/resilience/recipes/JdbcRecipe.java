package io.quorate.resilience.recipes;

import io.quorate.resilience.Bulkhead;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.Retry;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLRecoverableException;
import java.sql.SQLTransientException;
import java.time.Duration;
import javax.sql.DataSource;

/** Queries a database. */
final class JdbcRecipe {
  private final DataSource source;
  private final Guard database;

  JdbcRecipe(DataSource source, Duration timeout) {
    this.source = source;
    this.database =
        Guard.named("database")
            .timeout(timeout)
            .retry(Retry.idempotent(3))
            .breaker()
            .classify(JdbcRecipe::classify)
            .limit(Bulkhead.of("database", 10)) // as many as the pool has connections
            .waitForPermit(Duration.ofMillis(200))
            .build();
  }

  /** The SQL states of lost connections, deadlocks, exhausted resources and shutdowns. */
  private static final String FAILURE_STATES = "(08|40|53|57|58).*";

  /** An invalid query is no failure. Some drivers, such as PostgreSQL's, set only the state. */
  static Outcome classify(Object result, Throwable error) {
    boolean isInvalidQuery =
        error instanceof SQLException failure
            && !(failure instanceof SQLTransientException)
            && !(failure instanceof SQLRecoverableException)
            && !String.valueOf(failure.getSQLState()).matches(FAILURE_STATES);
    return isInvalidQuery ? Outcome.IGNORED : Outcome.Classifier.standard().of(result, error);
  }

  long count(String query) throws SQLException {
    return database.call(attempt -> {
      try (Connection connection = source.getConnection();
          PreparedStatement statement = connection.prepareStatement(query)) {
        // Most drivers ignore interrupts. The time-out covers a cancellation that is too early.
        attempt.onCancel(statement::cancel);
        statement.setQueryTimeout((int) Math.min(60, 1 + attempt.remaining().toSeconds()));
        try (ResultSet rows = statement.executeQuery()) {
          rows.next();
          return rows.getLong(1);
        }
      }
    });
  }

  Guard database() {
    return database;
  }
}
