package io.quorate.onnx;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The facts about one value of a graph that hold for every request.
 *
 * <p>If the shape contains {@link Dimension#ROWS}, slice {@code i} of that axis depends only on row
 * {@code i} of the inputs, and neither on {@code i} nor on the number of rows. Any other value
 * depends on no row, and on the number of rows only where its elements say so.
 *
 * @param elements known only for short vectors and scalars, such as shapes and axes
 */
record SymbolicTensor(List<Dimension> shape, Optional<List<Dimension>> elements) {
  /** The most elements that are followed. */
  static final int MAX_ELEMENTS = 64;

  static SymbolicTensor of(List<Dimension> shape) {
    return new SymbolicTensor(List.copyOf(shape), Optional.empty());
  }

  static SymbolicTensor of(Dimension... shape) {
    return of(List.of(shape));
  }

  static SymbolicTensor vector(List<Dimension> elements) {
    return of(Dimension.of(elements.size())).withElements(Optional.of(elements));
  }

  SymbolicTensor withElements(Optional<List<Dimension>> next) {
    return new SymbolicTensor(shape, next.filter(any -> rank() <= 1));
  }

  int rank() {
    return shape.size();
  }

  /** The axis of the rows; -1 if there is none. */
  int rowAxis() {
    return shape.indexOf(Dimension.ROWS);
  }

  boolean hasRows() {
    return rowAxis() >= 0;
  }

  /** Returns whether an element is the number of rows. */
  boolean countsRows() {
    return elements.filter(all -> all.contains(Dimension.ROWS)).isPresent();
  }

  /** The index of an axis, which may count from the end. */
  int axis(long axis) {
    UnprovedException.require(axis >= -rank() && axis < rank());
    return Math.floorMod(axis, rank());
  }

  /** The index of an axis along which an operator combines or selects elements. */
  int axisWithinRow(long axis) {
    UnprovedException.require(axis(axis) != rowAxis());
    return axis(axis);
  }

  SymbolicTensor withSize(int axis, Dimension size) {
    List<Dimension> next = new ArrayList<>(shape);
    next.set(axis, size);
    return of(next);
  }

  /** The elements of a vector that an operator uses as sizes. */
  List<Dimension> sizes() {
    UnprovedException.require(rank() == 1 && shape.get(0).isConstant());
    UnprovedException.require(shape.get(0).value() <= MAX_ELEMENTS);
    return elements.orElseGet(
        () -> Stream.generate(Dimension::unknown).limit(shape.get(0).value()).toList());
  }

  /** The elements of a value that must be a known constant. */
  List<Long> constants() {
    List<Dimension> all = elements.orElseThrow(UnprovedException::new);
    UnprovedException.require(all.stream().allMatch(Dimension::isConstant));
    return all.stream().map(Dimension::value).toList();
  }

  /** The result of an operator that combines the elements at equal positions. */
  SymbolicTensor broadcast(SymbolicTensor other) {
    List<Dimension> sizes = new ArrayList<>();
    for (int back = Math.max(rank(), other.rank()); back > 0; back--) {
      sizes.add(fromEnd(back).broadcast(other.fromEnd(back)));
    }
    return of(sizes);
  }

  /** The size of the last axis for 1, and so on; 1 before the first axis. */
  Dimension fromEnd(int back) {
    return back > rank() ? Dimension.ONE : shape.get(rank() - back);
  }
}
