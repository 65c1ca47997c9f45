package io.quorate.inference;

import io.quorate.resilience.serving.Tensors;
import java.util.Map;
import java.util.Optional;

/**
 * An inference request or response.
 *
 * @param timeoutMicros the time that the client waits; 0 if it states none
 * @param isBinary whether outputs are to be binary, unless {@code outputs} says otherwise
 * @param outputs the outputs that a request names, each with its choice of binary data; empty for
 *     all
 */
record InferenceMessage(
    Optional<String> id,
    Tensors tensors,
    long timeoutMicros,
    boolean isBinary,
    Map<String, Optional<Boolean>> outputs) {}
