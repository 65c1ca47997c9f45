package shop;

/** An order that a customer pays for. The client chooses the ID, so it can repeat a request. */
record Order(String id, String customer, long cents) {
  private static final int MAX_LENGTH = 100;

  Order {
    requireName("id", id);
    requireName("customer", customer);
    if (cents <= 0) {
      throw new IllegalArgumentException("cents must be positive, was " + cents);
    }
  }

  private static void requireName(String field, String value) {
    if (value == null || value.isEmpty() || value.length() > MAX_LENGTH) {
      throw new IllegalArgumentException(field + " must have 1 to 100 characters, was " + value);
    }
  }
}
