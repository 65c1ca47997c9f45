package io.quorate.examples.node;

import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;

/**
 * The answer to a request.
 *
 * @param status of HTTP
 * @param headers by name, without those of the connection and the length
 * @param body its bytes, not copied
 */
record HttpReply(int status, Map<String, String> headers, byte[] body) {
  static HttpReply of(int status, String contentType, String text) {
    return new HttpReply(
        status, Map.of("Content-Type", contentType), text.getBytes(StandardCharsets.UTF_8));
  }

  static HttpReply text(int status, String text) {
    return of(status, "text/plain; charset=utf-8", text + "\n");
  }

  HttpReply with(String header, String value) {
    Map<String, String> more = new TreeMap<>(headers);
    more.put(header, value);
    return new HttpReply(status, more, body);
  }
}
