/**
 * A codec that stores records as JSON, on Jackson.
 *
 * <p>The codec compares each value with its decoded copy. It accepts that a field declared as
 * {@code Set} or {@code Map} loses its order, that a collection gets another class, that a number
 * in a field of type {@code Object} gets another class, and that null becomes an empty collection
 * or {@code Optional}. A class with its own serializer is compared by its JSON. The keys of maps
 * must be strings, numbers or enums.
 *
 * <p>A conditional write to a strong store is refused if it changes a list element that has an
 * unknown field. If a key type has changed, strong and sharded stores fail their first calls,
 * although such a write may have taken effect. The other stores never become ready.
 *
 * <p>The check for renamed fields also refuses most values of another type. Jackson's annotation
 * {@code JsonIgnoreProperties(ignoreUnknown = true)} turns it off.
 *
 * <p>The codec also works with the older Jackson 3 that Spring Boot 4.2 manages.
 */
package io.quorate.jackson;
