package shop;

import io.quorate.spring.Guarded;
import org.springframework.stereotype.Service;
import org.springframework.web.client.RestClient;

/** Asks the ranking service for recommendations, and falls back to the bestsellers. */
@Service
class Ranker {
  private final RestClient client;

  Ranker(RestClient client) {
    this.client = client;
  }

  @Guarded(value = "ranker", fallback = "bestsellers")
  String rank(String user) {
    return client.get().uri("/rank/{user}", user).retrieve().body(String.class);
  }

  String bestsellers(String user) {
    return "tea,coffee";
  }
}
