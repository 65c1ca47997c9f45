package io.quorate.torch.archive;

import io.quorate.resilience.serving.Tensors;

/**
 * Consecutive rows of checked inputs.
 *
 * @param length the varying length of these rows
 */
public record RowRange(Tensors input, int from, int rows, int length) {}
