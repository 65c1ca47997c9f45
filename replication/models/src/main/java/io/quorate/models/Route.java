package io.quorate.models;

import java.util.Map;
import java.util.Optional;

/**
 * The versions that calls to one model reach on this node. Immutable.
 *
 * @param loaded the loaded versions; contains the serving one
 * @param trial present while the main version and the candidate are both loaded
 */
record Route(ModelStatus status, Map<String, Meters> loaded, Optional<Trial> trial) {}
