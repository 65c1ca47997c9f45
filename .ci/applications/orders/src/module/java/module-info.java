/** An application with adapters on the module path. */
module orders {
  requires io.quorate.consensus;
  requires io.quorate.core;
  requires io.quorate.jackson;
  requires io.quorate.micrometer;
  requires micrometer.core;
  requires tools.jackson.databind;

  opens orders to
      io.quorate.jackson,
      tools.jackson.databind;
}
