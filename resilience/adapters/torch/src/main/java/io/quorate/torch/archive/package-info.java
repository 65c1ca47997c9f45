/**
 * Reads and writes exported packages, without running their code. This package is no API for
 * applications.
 */
package io.quorate.torch.archive;
