package io.quorate.examples.conditions;

/** A property that a workload must keep under a condition. */
enum Check {
  /** No acknowledged write is lost, and the component keeps its own guarantees. */
  SAFETY('s'),
  /** Nine of ten operations take at most 1.5 times their declared round trips. */
  LATENCY('l'),
  /** Operations succeed during and after a condition, and a transfer uses 70 % of its link. */
  PROGRESS('p'),
  /** Traffic is at most twice that on a good network, and no job is repeated without a fault. */
  WASTE('w'),
  /** The memory budget of a node shows at most twice the stored data plus 56 MiB. */
  BOUNDS('b'),
  /** Ten minutes after the load, files take at most twice the live data plus 64 MiB. */
  REST('r'),
  /** No warning is logged before the first fault, and a full disk is logged. */
  SILENCE('q');

  private final char letter;

  Check(char letter) {
    this.letter = letter;
  }

  /** The abbreviation in the table. */
  char letter() {
    return letter;
  }
}
