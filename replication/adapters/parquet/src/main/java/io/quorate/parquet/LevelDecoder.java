package io.quorate.parquet;

/** The repetition or definition levels of a page. */
interface LevelDecoder {
  int next();

  /** Skips {@code count} levels, and returns how many of them equal {@code wanted}. */
  default int count(int count, int wanted) {
    int found = 0;
    for (int i = 0; i < count; i++) {
      found += next() == wanted ? 1 : 0;
    }
    return found;
  }
}
