/** A codec that stores records as JSON, on Jackson. */
package io.quorate.jackson;
