package io.quorate.serve;

/** The rejection of an answer with NaN or Infinity. Clients may see its message. */
final class NonFiniteAnswerException extends IllegalStateException {
  NonFiniteAnswerException(String finding) {
    super("output " + finding + "; start the server with --allow-nan if such answers are valid");
  }
}
