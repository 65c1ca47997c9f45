package io.quorate.consensus.raft.core;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import java.nio.file.Path;

/**
 * A known bug of some implementation, put back by a textual edit of one source file.
 *
 * @param name what it does, and where it happened
 * @param item of the correctness checklist
 * @param file the class that is edited
 * @param original text that occurs in it exactly once
 * @param replacement what stands there instead
 * @param check the name of the test that must fail, or its beginning
 */
record KnownBug(
    String name, int item, String file, String original, String replacement, String check) {
  private static final String PACKAGE = KnownBug.class.getPackageName() + ".";

  /** The package with this bug in it. */
  MutantLab laboratory() {
    return new MutantLab(mutant(), Path.of("src/main/java"), PACKAGE);
  }

  /** This bug for a search in which any failure counts. */
  KnownBug unchecked() {
    return new KnownBug(name, item, file, original, replacement, "");
  }

  Mutant mutant() {
    return new Mutant(name, PACKAGE + file, original, replacement, check);
  }
}
