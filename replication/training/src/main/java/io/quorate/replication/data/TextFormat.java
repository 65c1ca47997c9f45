package io.quorate.replication.data;

/** A format of text in UTF-8. Its files may also be in UTF-16, which is converted first. */
interface TextFormat<E> extends ExampleFormat<E> {}
