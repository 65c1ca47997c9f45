/**
 * Trains networks that PyTorch has exported. Parameters, gradients and the optimizer's state stay
 * on the GPU, or in native memory on a CPU.
 *
 * @since 0.5.0
 */
package io.quorate.torch.training;
