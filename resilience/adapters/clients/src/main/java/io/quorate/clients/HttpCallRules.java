package io.quorate.clients;

import io.quorate.resilience.judge.TargetName;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** The rules that the HTTP clients share. */
final class HttpCallRules {
  private HttpCallRules() {}

  /** Moves a request to a replica. A path of the replica's URI comes before that of the request. */
  static URI at(URI replica, URI request) {
    if (replica.getScheme() == null || replica.getRawAuthority() == null) {
      throw new IllegalArgumentException(
          "replica must be like http://host:port, was " + TargetName.of(replica));
    }
    String prefix = replica.getRawPath().replaceFirst("/$", "");
    String path = request.getRawPath();
    String query = request.getRawQuery() == null ? "" : "?" + request.getRawQuery();
    return URI.create(
        replica.getScheme()
            + "://"
            + replica.getRawAuthority()
            + prefix
            + (path.startsWith("/") ? "" : "/")
            + path
            + query);
  }

  /** Reads {@code Retry-After}, which has seconds or a date. Other text asks for no pause. */
  static long pauseNanos(Optional<String> header) {
    String value = header.orElse("").strip();
    if (value.matches("\\d{1,9}")) {
      return TimeUnit.SECONDS.toNanos(Long.parseLong(value));
    }
    try {
      Instant end = ZonedDateTime.parse(value, DateTimeFormatter.RFC_1123_DATE_TIME).toInstant();
      return Math.max(0, TimeUnit.NANOSECONDS.convert(Duration.between(Instant.now(), end)));
    } catch (DateTimeParseException e) {
      return CallPicker.NO_PAUSE;
    }
  }

  /** Returns whether a status counts against the server. */
  static boolean isFailure(int status) {
    return status == 429 || status >= 500;
  }
}
