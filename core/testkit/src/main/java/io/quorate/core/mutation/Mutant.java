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
 */
public record Mutant(String name, String type, String original, String replacement) {}
