package io.quorate.onnx;

/** Ends a {@link RowWiseGraphCheck} at an operator that may combine rows. */
final class UnprovedException extends RuntimeException {
  UnprovedException() {
    super(null, null, false, false);
  }

  static void require(boolean keepsRowsApart) {
    if (!keepsRowsApart) {
      throw new UnprovedException();
    }
  }
}
