/**
 * The training task of the examples: detecting the language of a name. The data are the names of
 * languages, countries, currencies and time zones from Unicode CLDR, which every JDK contains.
 */
package io.quorate.examples.language;
