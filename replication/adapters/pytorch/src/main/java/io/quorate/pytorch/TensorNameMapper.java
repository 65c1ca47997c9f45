package io.quorate.pytorch;

import ai.djl.nn.Block;
import ai.djl.nn.ParallelBlock;
import ai.djl.nn.Parameter;
import ai.djl.nn.SequentialBlock;
import ai.djl.pytorch.engine.PtSymbolBlock;
import ai.djl.util.Pair;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The names of a network's tensors as PyTorch's {@code state_dict} has them, such as {@code
 * 0.weight}.
 */
final class TensorNameMapper {
  private static final Map<String, String> OF_NORMS =
      Map.of(
          "gamma",
          "weight",
          "beta",
          "bias",
          "runningMean",
          "running_mean",
          "runningVar",
          "running_var");

  private final Map<Parameter, String> parameters = new IdentityHashMap<>();
  private final Map<PtSymbolBlock, String> scripts = new LinkedHashMap<>();

  TensorNameMapper(Block network) {
    visit(network, "");
  }

  private void visit(Block block, String prefix) {
    boolean script = block instanceof PtSymbolBlock;
    if (script) {
      scripts.putIfAbsent((PtSymbolBlock) block, prefix);
    }
    for (Pair<String, Parameter> pair : block.getDirectParameters()) {
      parameters.putIfAbsent(
          pair.getValue(),
          prefix + (script ? pair.getKey() : OF_NORMS.getOrDefault(pair.getKey(), pair.getKey())));
    }
    // DJL puts a number before the name of each child.
    List<String> names =
        block.getChildren().keys().stream().map(key -> key.replaceFirst("^\\d+", "")).toList();
    boolean numbered =
        block instanceof SequentialBlock
            || block instanceof ParallelBlock
            || Set.copyOf(names).size() < names.size();
    List<Block> children = block.getChildren().values();
    for (int i = 0; i < children.size(); i++) {
      visit(children.get(i), prefix + (numbered ? Integer.toString(i) : names.get(i)) + ".");
    }
  }

  String of(Parameter parameter) {
    return parameters.get(parameter);
  }

  /** The scripts in the network, each with the prefix of its names. */
  Map<PtSymbolBlock, String> scripts() {
    return scripts;
  }
}
