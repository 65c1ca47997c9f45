package io.quorate.torch;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.python.Python;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ExportRefusalTest {
  private static List<String> verdicts;

  @BeforeAll
  static void export() throws Exception {
    Python.require("torch");
    verdicts = Python.run("refused.py");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          independent     | accepted
          masked          | accepted
          recurrent       | accepted
          padding_row     | accepted
          valid_class     | accepted
          caching         | accepted
          unused_draw     | accepted
          kept_frozen_weight | accepted
          kept_weight     | keeps its own reference to weight
          kept_served_weight | keeps its own reference to weight
          checkpointed    | activation checkpointing cannot be exported
          mixup           | draw random numbers with torch
          rarely_skipped  | draws random numbers with Python or numpy
          own_generator   | a value of Python changes from call to call
          annealed        | a value of Python changes from call to call
          trained_norm    | zeros behind a sequence of length
          padded_index    | the index -1 is outside embedding
          longest         | a row's answer changes if the row is alone
          invalid_class   | the index 9 is outside
          overflow        | an integer is divided by zero or overflows in floor_divide
          unpooled        | the index 99 is outside max_unpool2d
          unguarded       | the argument repeats of repeat_interleave has no guard
          centred         | a row's answer changes if
          softmax         | a row's answer changes if
          counted         | a row's answer changes if the row is alone
          positioned      | a row's answer changes if the row is alone
          times_zero      | a row's answer changes if the other rows have nan
          summed          | only its first size must be the rows
          unmasked        | zeros behind a sequence of length
          branching       | PyTorch cannot trace the network
          fixed_rows      | the network's code fixes the rows of its inputs
          too_long        | the index 7 is outside embedding of weight, which takes 0 to 5
          stateful        | the network changes its buffers ['calls']
          text            | the output output must be a tensor, was str
          undeclared      | missing 1 required keyword-only argument: 'independent_rows'
          mean_only       | objective must return the sum of the losses
          half_parameters | weight changes during training, so it must be float32
          size_dependent  | the compiled program differs from eager PyTorch
          """)
  void the_export_accepts_true_declarations_and_names_each_mistake(String name, String verdict) {
    assertThat(verdicts)
        .filteredOn(line -> line.startsWith(name + ": "))
        .singleElement()
        .asString()
        .contains(verdict);
  }
}
