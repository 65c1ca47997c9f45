/**
 * Trains a model on several workers, of which one is slow and one is killed, and prints the
 * progress.
 */
package io.quorate.examples.training;
