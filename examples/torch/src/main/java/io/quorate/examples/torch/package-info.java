/** A transformer that three processes train on a text, and then serve from the model registry. */
package io.quorate.examples.torch;
