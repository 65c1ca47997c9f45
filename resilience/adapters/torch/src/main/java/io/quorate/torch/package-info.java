/**
 * Serves networks that PyTorch has exported, on a GPU or the CPU. The computation runs in libtorch
 * from the user's own installation of PyTorch, without an interpreter.
 *
 * @since 0.5.0
 */
package io.quorate.torch;
