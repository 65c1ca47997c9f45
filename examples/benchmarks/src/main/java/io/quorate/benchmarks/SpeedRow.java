package io.quorate.benchmarks;

import java.util.SplittableRandom;

/** A row of {@link SpeedTable}: one kind of operation with a given number in flight. */
record SpeedRow(What what, int valueBytes, int depth) {
  /** The kind of operation, with its share of reads. */
  enum What {
    PUT("puts", 0),
    READ("linearizable reads", 1),
    WRITE("writes", 0),
    MIXED("50 % reads", 0.5),
    PUBLISH("messages", 0),
    YCSB_A("YCSB A", 0.5),
    YCSB_B("YCSB B", 0.95),
    YCSB_C("YCSB C", 1),
    /** Each write follows a read of its key. */
    YCSB_F("YCSB F", 0.5);

    private final String words;
    final double reads;

    What(String words, double reads) {
      this.words = words;
      this.reads = reads;
    }
  }

  String name() {
    return what.words + ", " + (valueBytes < 1024 ? valueBytes + " B" : valueBytes / 1024 + " KiB");
  }

  byte[] value() {
    byte[] value = new byte[valueBytes];
    new SplittableRandom(3).nextBytes(value);
    return value;
  }
}
