/**
 * Calls libtorch and compiled programs, for serving and for training. This package is no API for
 * applications.
 */
package io.quorate.torch.binding;
