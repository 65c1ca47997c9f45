/** The model registry; begin with {@link io.quorate.models.ModelRegistry}. */
package io.quorate.models;
