package io.quorate.clients;

import java.net.URI;

/** The rules that the HTTP clients share. */
final class HttpCalls {
  private HttpCalls() {}

  /** Moves a request to a replica. A path of the replica's URI comes before that of the request. */
  static URI at(URI replica, URI request) {
    if (replica.getScheme() == null || replica.getRawAuthority() == null) {
      throw new IllegalArgumentException("replica must be like http://host:port, was " + replica);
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

  /** Returns whether a status counts against the server. */
  static boolean isFailure(int status) {
    return status == 429 || status >= 500;
  }
}
