package shop;

import io.quorate.spring.TopicListener;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

/** Books each order once, as a debit of its customer and a credit of the shop's revenue. */
@Service
class Bookkeeper {
  private final JdbcTemplate database;

  Bookkeeper(JdbcTemplate database) {
    this.database = database;
  }

  /** An order may be delivered again, so the transaction also records that it is booked. */
  @TopicListener(topic = "orders", group = "books", concurrency = "4")
  @Transactional
  void book(Order order) {
    String known = "select count(*) from orders where customer = ? and id = ?";
    if (database.queryForObject(known, Integer.class, order.customer(), order.id()) == 0) {
      database.update("insert into orders values (?, ?)", order.customer(), order.id());
      enter(order, "customer:" + order.customer(), -order.cents());
      enter(order, "revenue", order.cents());
    }
  }

  private void enter(Order order, String account, long cents) {
    database.update("insert into entries values (?, ?, ?)", order.id(), account, cents);
  }
}
