package io.quorate.core.mutation;

/**
 * A known bug, injected by a textual edit of one source file.
 *
 * @param name the effect of the bug
 * @param type the class that is edited, with its package. If the class or the text has moved, the
 *     text is searched in classes of the same simple name, and then in the whole module
 * @param original text that occurs exactly once. White space and line breaks are ignored, and only
 *     whole words match
 * @param replacement the text that replaces {@code original}
 * @param check text that the failure must contain, such as the name of a test or of an invariant. A
 *     search of {@link MutantLab} goes on after any other failure
 */
public record Mutant(String name, String type, String original, String replacement, String check) {
  /** A bug whose failure the caller examines. */
  public Mutant(String name, String type, String original, String replacement) {
    this(name, type, original, replacement, "");
  }
}
