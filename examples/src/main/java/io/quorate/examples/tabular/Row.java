package io.quorate.examples.tabular;

/**
 * One example.
 *
 * @param text its cells except the label, separated by commas; numbers are in Java's notation
 * @param label the index of its label in {@link Table#labels}
 * @param features its numbers, scaled as {@link Table#features} does; not to be modified
 */
public record Row(String text, int label, float[] features) {}
