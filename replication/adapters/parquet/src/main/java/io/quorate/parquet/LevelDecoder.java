package io.quorate.parquet;

/** The repetition or definition levels of a page. */
interface LevelDecoder {
  int next();

  /** The number of next levels that are known to equal {@code level} without decoding them. */
  default long repeats(int level) {
    return 0;
  }

  /** Skips {@code count} levels, and returns how many of them equal {@code wanted}. */
  default int count(int count, int wanted) {
    int found = 0;
    for (int i = 0; i < count; i++) {
      found += next() == wanted ? 1 : 0;
    }
    return found;
  }
}
