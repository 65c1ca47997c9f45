package io.quorate.onnx;

import static io.quorate.onnx.UnprovedException.require;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** The rules of {@link RowWiseGraphCheck} for operators that select or rearrange elements. */
final class LayoutOperatorRules {
  private LayoutOperatorRules() {}

  static SymbolicTensor shape(OperatorCall call) {
    List<Dimension> all = call.input(0).shape();
    int from = clamp(call.node().integer("start", 0), all.size());
    int to = clamp(call.node().integer("end", all.size()), all.size());
    return SymbolicTensor.vector(all.subList(from, Math.max(from, to)));
  }

  private static int clamp(long index, long size) {
    return Math.toIntExact(Math.max(0, Math.min(size, index < 0 ? index + size : index)));
  }

  static SymbolicTensor constant(OperatorCall call) {
    OnnxNode node = call.node();
    if (node.has("value_ints")) {
      require(node.attributes().get("value_ints").count() <= SymbolicTensor.MAX_ELEMENTS);
      return SymbolicTensor.vector(
          node.integers("value_ints").stream().map(Dimension::of).toList());
    } else if (node.has("value_int")) {
      return SymbolicTensor.of()
          .withElements(Optional.of(List.of(Dimension.of(node.integer("value_int", 0)))));
    } else if (node.has("value_float") || node.has("value_string")) {
      return SymbolicTensor.of();
    }
    return valueOf(node).orElseThrow(UnprovedException::new);
  }

  private static Optional<SymbolicTensor> valueOf(OnnxNode node) {
    return Optional.ofNullable(node.attributes().get("value")).flatMap(OnnxNode.Attribute::tensor);
  }

  static SymbolicTensor constantOfShape(OperatorCall call) {
    SymbolicTensor filled = SymbolicTensor.of(call.input(0).sizes());
    Dimension length = filled.fromEnd(1);
    return filled.withElements(
        valueOf(call.node())
            .flatMap(SymbolicTensor::elements)
            .filter(any -> length.isConstant() && length.value() >= 0)
            .filter(any -> length.value() <= SymbolicTensor.MAX_ELEMENTS)
            .map(value -> Collections.nCopies((int) length.value(), value.get(0))));
  }

  /** A row keeps its elements if the axes before the rows keep their total size. */
  static SymbolicTensor reshape(OperatorCall call) {
    SymbolicTensor data = call.data();
    List<Dimension> sizes = new ArrayList<>(call.input(1).sizes());
    for (int i = 0; i < sizes.size(); i++) {
      if (sizes.get(i).is(0) && call.node().integer("allowzero", 0) == 0) {
        sizes.set(i, data.shape().get(data.axis(i)));
      }
    }
    int rowAxis = data.rowAxis();
    if (call.fixedRows() > 0
        && data.hasRows()
        && !sizes.contains(Dimension.ROWS)
        && rowAxis < sizes.size()
        && sizes.get(rowAxis).is(call.fixedRows())) {
      sizes.set(rowAxis, Dimension.ROWS);
    }
    int rest = sizes.indexOf(Dimension.of(-1));
    if (rest >= 0) {
      sizes.set(rest, Dimension.ONE);
      sizes.set(rest, Dimension.quotient(data.shape(), sizes));
    }
    SymbolicTensor result = SymbolicTensor.of(sizes);
    require(result.hasRows() == data.hasRows());
    require(
        !data.hasRows()
            || Dimension.quotient(
                    data.shape().subList(0, rowAxis), sizes.subList(0, result.rowAxis()))
                .is(1));
    return result.withElements(data.elements());
  }

  static SymbolicTensor flatten(OperatorCall call) {
    List<Dimension> all = call.data().shape();
    int axis = clamp(call.node().integer("axis", 1), all.size());
    return SymbolicTensor.of(
        Dimension.product(all.subList(0, axis)), Dimension.product(all.subList(axis, all.size())));
  }

  static SymbolicTensor transpose(OperatorCall call) {
    SymbolicTensor data = call.data();
    List<Dimension> sizes = new ArrayList<>();
    for (int i = 0; i < data.rank(); i++) {
      long from = call.node().has("perm") ? call.node().integers("perm").get(i) : -1L - i;
      sizes.add(data.shape().get(data.axis(from)));
    }
    return SymbolicTensor.of(sizes);
  }

  /** Without axes, the result would lose the axis of a single row. */
  static SymbolicTensor squeeze(OperatorCall call) {
    SymbolicTensor data = call.data();
    List<Integer> axes =
        call.list("axes", 1).orElse(List.of()).stream().map(data::axisWithinRow).toList();
    List<Dimension> sizes = new ArrayList<>();
    for (int i = 0; i < data.rank(); i++) {
      Dimension size = data.shape().get(i);
      require(!axes.isEmpty() || size.isConstant() || (size.isRows() && call.fixedRows() > 1));
      if (axes.isEmpty() ? !size.is(1) : !axes.contains(i)) {
        sizes.add(size);
      }
    }
    return SymbolicTensor.of(sizes).withElements(data.elements());
  }

  static SymbolicTensor unsqueeze(OperatorCall call) {
    SymbolicTensor data = call.data();
    List<Long> axes = call.list("axes", 1).orElseThrow(UnprovedException::new);
    List<Dimension> sizes = new ArrayList<>(data.shape());
    axes.stream()
        .map(axis -> Math.floorMod(axis, data.rank() + axes.size()))
        .sorted()
        .forEachOrdered(axis -> sizes.add(axis, Dimension.ONE));
    return SymbolicTensor.of(sizes).withElements(data.elements());
  }

  static SymbolicTensor concat(OperatorCall call) {
    SymbolicTensor result = call.input(0);
    int axis = result.axisWithinRow(call.node().integer("axis", 0));
    for (SymbolicTensor part : call.inputsFrom(1)) {
      require(part.rank() == result.rank() && part.rowAxis() == result.rowAxis());
      result = result.withSize(axis, result.shape().get(axis).plus(part.shape().get(axis)));
    }
    List<SymbolicTensor> parts = call.inputsFrom(0);
    return parts.stream().anyMatch(part -> part.elements().isPresent())
            && result.rank() == 1
            && result.fromEnd(1).isConstant()
            && result.fromEnd(1).value() <= SymbolicTensor.MAX_ELEMENTS
        ? SymbolicTensor.vector(parts.stream().flatMap(part -> part.sizes().stream()).toList())
        : result;
  }

  static List<SymbolicTensor> split(OperatorCall call) {
    SymbolicTensor data = call.data();
    int axis = data.axisWithinRow(call.node().integer("axis", 0));
    int parts = call.node().outputs().size();
    Optional<List<Long>> sizes = call.list("split", 1);
    List<Dimension> whole = List.of(data.shape().get(axis));
    return IntStream.range(0, parts)
        .mapToObj(i ->
            sizes.isPresent()
                ? Dimension.of(sizes.get().get(i))
                : Dimension.quotient(whole, List.of(Dimension.of(parts))))
        .map(size -> data.withSize(axis, size))
        .toList();
  }

  /** Covers both the lookup of embeddings and the selection of columns. */
  static SymbolicTensor gather(OperatorCall call) {
    SymbolicTensor data = call.input(0);
    SymbolicTensor indexes = call.input(1);
    int axis = data.axisWithinRow(call.node().integer("axis", 0));
    List<Dimension> sizes = new ArrayList<>(data.shape());
    sizes.remove(axis);
    sizes.addAll(axis, indexes.shape());
    return SymbolicTensor.of(sizes)
        .withElements(
            data.elements()
                .filter(any -> isKnown(indexes))
                .map(all ->
                    indexes.constants().stream()
                        .map(index -> all.get(Math.floorMod(index, all.size())))
                        .toList()));
  }

  private static boolean isKnown(SymbolicTensor value) {
    return value.elements().filter(all -> all.stream().allMatch(Dimension::isConstant)).isPresent();
  }

  static SymbolicTensor gatherElements(OperatorCall call) {
    call.input(0).axisWithinRow(call.node().integer("axis", 0));
    require(call.input(0).rowAxis() == call.input(1).rowAxis());
    return SymbolicTensor.of(call.input(1).shape());
  }

  static SymbolicTensor slice(OperatorCall call) {
    SymbolicTensor result = call.data();
    List<Dimension> starts = bounds(call, "starts", 1);
    List<Dimension> ends = bounds(call, "ends", 2);
    List<Long> axes = call.list("axes", 3).orElse(firstAxes(starts.size()));
    List<Long> steps = call.list("steps", 4).orElse(Collections.nCopies(starts.size(), 1L));
    for (int i = 0; i < axes.size(); i++) {
      Dimension start = starts.get(i);
      Dimension end = ends.get(i);
      boolean isRange = steps.get(i) == 1 && start.isConstant() && end.isConstant();
      if (isRange && start.is(0) && end.value() >= Integer.MAX_VALUE) {
        continue;
      }
      int axis = result.axisWithinRow(axes.get(i));
      Dimension size = result.shape().get(axis);
      if (isRange && size.isConstant()) {
        int from = clamp(start.value(), size.value());
        int to = Math.max(from, clamp(end.value(), size.value()));
        result =
            result
                .withSize(axis, Dimension.of(to - from))
                .withElements(result.elements().map(all -> all.subList(from, to)));
      } else {
        result = result.withSize(axis, Dimension.unknown());
      }
    }
    return result;
  }

  private static List<Dimension> bounds(OperatorCall call, String attribute, int index) {
    return call.has(index)
        ? call.input(index).sizes()
        : call.node().integers(attribute).stream().map(Dimension::of).toList();
  }

  private static List<Long> firstAxes(int count) {
    return LongStream.range(0, count).boxed().toList();
  }

  static SymbolicTensor pad(OperatorCall call) {
    SymbolicTensor result = call.data();
    List<Long> pads = call.list("pads", 1).orElseThrow(UnprovedException::new);
    List<Long> axes = call.list("axes", 3).orElse(firstAxes(result.rank()));
    for (int i = 0; i < axes.size(); i++) {
      long before = pads.get(i);
      long after = pads.get(i + axes.size());
      if (before != 0 || after != 0) {
        int axis = result.axisWithinRow(axes.get(i));
        result = result.withSize(axis, result.shape().get(axis).plus(Dimension.of(before + after)));
      }
    }
    return result;
  }

  static SymbolicTensor expand(OperatorCall call) {
    return call.data().broadcast(SymbolicTensor.of(call.input(1).sizes()));
  }

  static SymbolicTensor tile(OperatorCall call) {
    return scaled(call.data(), call.input(1).sizes());
  }

  private static SymbolicTensor scaled(SymbolicTensor data, List<Dimension> factors) {
    require(factors.size() == data.rank());
    return SymbolicTensor.of(
        IntStream.range(0, data.rank())
            .mapToObj(i -> Dimension.product(List.of(data.shape().get(i), factors.get(i))))
            .toList());
  }

  static SymbolicTensor resize(OperatorCall call) {
    OnnxNode node = call.node();
    String transformation = node.text("coordinate_transformation_mode");
    require(!node.has("axes") && !transformation.startsWith("tf_"));
    require(List.of("", "stretch").contains(node.text("keep_aspect_ratio_policy")));
    // Below four axes, the runtime adds the next row with a weight of 0, and 0 times NaN is NaN.
    require(
        List.of("", "nearest").contains(node.text("mode"))
            || !call.data().hasRows()
            || (call.data().rank() >= 4 && call.data().rowAxis() == 0));
    if (!call.has(3)) {
      return scaled(call.data(), call.input(call.opset() < 11 ? 1 : 2).sizes());
    }
    SymbolicTensor result = SymbolicTensor.of(call.input(3).sizes());
    require(result.rowAxis() == call.data().rowAxis());
    return result;
  }
}
