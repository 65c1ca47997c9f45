package io.quorate.pytorch;

import ai.djl.Device;
import ai.djl.MalformedModelException;
import ai.djl.Model;
import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDList;
import ai.djl.ndarray.NDManager;
import ai.djl.ndarray.types.DataType;
import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Block;
import ai.djl.nn.LambdaBlock;
import ai.djl.nn.Parameter;
import ai.djl.nn.SequentialBlock;
import ai.djl.pytorch.engine.PtNDManager;
import ai.djl.pytorch.engine.PtSymbolBlock;
import ai.djl.pytorch.jni.JniUtils;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.function.Supplier;

/** A network written in Java. Its file has the format of DJL and contains the parameters only. */
final class BlockSource implements NetworkSource {
  private static final String NAME = "network";

  private final Supplier<? extends Block> network;
  private final Shape input;

  /**
   * The parameters of all blocks that are still in use, to detect layers that lanes would share.
   */
  private final Set<Parameter> created =
      Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

  BlockSource(Supplier<? extends Block> network, Shape input) {
    this.network = Objects.requireNonNull(network, "network");
    this.input = Objects.requireNonNull(input, "input");
  }

  private Block create() {
    Block block = Objects.requireNonNull(network.get(), "network must not return null");
    for (Parameter parameter : Set.copyOf(block.getParameters().values())) {
      if (!created.add(parameter)) {
        throw new IllegalArgumentException(
            "network must create a new block in each call, with new layers, but has returned the"
                + " same one twice: its parameter "
                + parameter.getName()
                + " is in use");
      }
    }
    // DJL would save a script without other layers in another format.
    return block instanceof PtSymbolBlock ? new SequentialBlock().add(block) : block;
  }

  @Override
  public Block create(NDManager manager) {
    Block block = create();
    NetworkInstance.scriptsIn(block).forEach(script -> takeOver(script, manager));
    if (!block.isInitialized()) {
      try {
        block.initialize(manager, DataType.FLOAT32, input);
      } catch (IndexOutOfBoundsException e) {
        throw new IllegalArgumentException(
            "network does not take a single input of the shape "
                + input
                + "; if it has several inputs, return a block that is initialised already",
            e);
      }
    }
    return block;
  }

  /**
   * Moves a script from its DJL model to {@code owner}. The application cannot know when to close
   * that model, and DJL closes it as soon as it is garbage, even while the script is in use.
   */
  private static void takeOver(PtSymbolBlock script, NDManager owner) {
    List<NDArray> arrays = arraysOf(script);
    // Blocks may share a script that has no parameters.
    if (!arrays.isEmpty()) {
      String id = String.valueOf(script.getHandle());
      arrays.get(0).getManager().detachInternal(id);
      owner.attachInternal(id, script);
      arrays.forEach(array -> array.attach(owner));
    }
  }

  @Override
  public Block read(NDManager manager, Path file) throws IOException, MalformedModelException {
    // Blocks may create constants when they are initialised, and the file lacks these.
    Block block = TorchRandomSeeder.seeded(0, () -> create(manager));
    List<NDArray> initial = arraysOf(block);
    Map<PtSymbolBlock, Long> modules = new IdentityHashMap<>();
    NetworkInstance.scriptsIn(block).forEach(script -> modules.put(script, script.getHandle()));
    Loading loading = new Loading(block, manager);
    try (Model model = TorchEngine.instance().newModel(NAME, manager.getDevice());
        InputStream in = Files.newInputStream(file)) {
      model.setBlock(loading);
      model.load(in);
    } finally {
      // DJL replaces the module of a script with that of the file, and does not delete the former.
      modules.forEach((script, former) -> {
        if (!former.equals(script.getHandle())) {
          JniUtils.deleteModule(former);
        }
      });
    }
    if (!loading.done) {
      throw new MalformedModelException("the file does not have the format of DJL");
    }
    for (PtSymbolBlock script : modules.keySet()) {
      replaceParameters(script, manager);
    }
    Set<NDArray> loaded = Collections.newSetFromMap(new IdentityHashMap<>());
    loaded.addAll(arraysOf(block));
    initial.stream()
        .filter(array -> array.getManager() == manager && !loaded.contains(array))
        .forEach(NDArray::close);
    return block;
  }

  /** A script that was read still lists, and keeps in memory, its former parameters. */
  private static void replaceParameters(PtSymbolBlock script, NDManager manager)
      throws MalformedModelException {
    NDList read = JniUtils.moduleGetParams(script, (PtNDManager) manager);
    if (!Arrays.equals(read.getShapes(), new NDList(arraysOf(script)).getShapes())) {
      throw new MalformedModelException("a script in the file has other parameters");
    }
    List<Parameter> parameters = script.getParameters().values();
    for (int i = 0; i < parameters.size(); i++) {
      Parameter parameter = parameters.get(i);
      read.get(i).setRequiresGradient(parameter.getArray().hasGradient());
      parameter.close();
      parameter.setArray(read.get(i));
    }
  }

  private static List<NDArray> arraysOf(Block block) {
    return block.getParameters().values().stream().map(Parameter::getArray).toList();
  }

  /**
   * Takes the place of a network while DJL reads its file. DJL ignores a file of another format,
   * and layers beyond the last one of the network.
   */
  private static final class Loading extends LambdaBlock {
    private final Block network;
    private final NDManager owner;
    private boolean done;

    Loading(Block network, NDManager owner) {
      super(inputs -> inputs);
      this.network = network;
      this.owner = owner;
    }

    @Override
    public void loadParameters(NDManager temporary, DataInputStream in)
        throws IOException, MalformedModelException {
      network.loadParameters(owner, in);
      if (in.read() >= 0) {
        throw new MalformedModelException("the file has more layers than the network");
      }
      done = true;
    }
  }

  @Override
  public void write(Block block, Path file) throws IOException {
    try (Model model = TorchEngine.instance().newModel(NAME, Device.cpu())) {
      model.setBlock(block);
      model.setDataType(DataType.FLOAT32);
      // DJL chooses the name of the file.
      model.save(file.getParent(), NAME);
      Files.move(file.resolveSibling(NAME + "-0000.params"), file);
    }
  }
}
