package io.quorate.resilience.recipes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Outcome;
import io.quorate.resilience.TimedOutException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.h2.jdbcx.JdbcDataSource;
import org.junit.jupiter.api.Test;

class JdbcRecipeTest {
  private static final Duration LONG = Duration.ofMinutes(1);

  private final AtomicInteger connections = new AtomicInteger();

  /** A database whose first {@code failures} connections fail. */
  private DataSource database(int failures) {
    JdbcDataSource database = new JdbcDataSource();
    database.setURL("jdbc:h2:mem:");
    return (DataSource)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {DataSource.class},
            (proxy, method, arguments) -> {
              if (method.getReturnType() == Connection.class
                  && connections.incrementAndGet() <= failures) {
                throw new SQLTransientConnectionException("too many connections");
              }
              try {
                return method.invoke(database, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }

  @Test
  void a_passing_failure_is_tried_again() throws SQLException {
    JdbcRecipe recipe = new JdbcRecipe(database(2), LONG);

    assertThat(recipe.count("select count(*) from system_range(1, 12)")).isEqualTo(12);
    assertThat(connections).hasValue(3);
  }

  @Test
  void a_lost_connection_or_a_deadlock_is_a_failure_even_if_only_its_state_says_so() {
    for (String state : new String[] {"08001", "08006", "40P01", "53300", "57P01"}) {
      assertThat(JdbcRecipe.classify(null, new SQLException("failed", state)))
          .as(state)
          .isEqualTo(Outcome.FAILURE);
    }
    assertThat(JdbcRecipe.classify(null, new SQLException("duplicate key", "23505")))
        .isEqualTo(Outcome.IGNORED);
  }

  @Test
  void a_wrong_query_is_tried_once_and_says_nothing_against_the_database() {
    JdbcRecipe recipe = new JdbcRecipe(database(0), LONG);

    assertThatThrownBy(() -> recipe.count("select nothing")).isInstanceOf(SQLException.class);
    assertThat(connections).hasValue(1);
    assertThat(recipe.database().breaker().orElseThrow().stats().failures()).isZero();
  }

  @Test
  void a_query_that_takes_too_long_is_stopped_in_the_database() {
    JdbcRecipe recipe = new JdbcRecipe(database(0), Duration.ofMillis(300));

    // Hours of work: this test ends only if the statement is cancelled.
    assertThatThrownBy(() ->
            recipe.count(
                "select count(*) from system_range(1, 1000000) a, system_range(1, 1000000) b"
                    + " where a.x * b.x = 7"))
        .isInstanceOf(TimedOutException.class);
  }
}
