package io.quorate.examples.systems;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;

/** Recommended pages for one user, with their source. */
final class RecommendedPages {
  /** The source of an answer. */
  enum Source {
    /** The memory of this region. */
    MEMORY,
    /** The shared cache: computed by another region, or by this one before a restart. */
    SHARED,
    /** Computed for this request. */
    MODEL,
    /** The most popular pages, the same for all users: no better answer was available. */
    POPULAR
  }

  private final List<Integer> pages;
  private final Source source;
  private final AtomicBoolean served = new AtomicBoolean();

  RecommendedPages(List<Integer> pages, Source source) {
    this.pages = List.copyOf(pages);
    this.source = source;
  }

  /** Encodes the answer to one request; if it is served again, its source is the memory. */
  String serve() {
    Source from = served.getAndSet(true) && source != Source.POPULAR ? Source.MEMORY : source;
    return from + " " + text(pages);
  }

  byte[] encode() {
    return text(pages).getBytes(StandardCharsets.UTF_8);
  }

  static RecommendedPages decode(byte[] bytes) {
    return new RecommendedPages(pages(new String(bytes, StandardCharsets.UTF_8)), Source.SHARED);
  }

  /** Encodes pages for profiles and answers: numbers separated by commas. */
  static String text(Collection<Integer> pages) {
    return pages.stream().map(String::valueOf).collect(Collectors.joining(","));
  }

  static List<Integer> pages(String text) {
    return text.isEmpty()
        ? List.of()
        : Arrays.stream(text.split(",")).map(Integer::valueOf).toList();
  }
}
