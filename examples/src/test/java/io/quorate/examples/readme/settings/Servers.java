package io.quorate.examples.readme.settings;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.examples.readme.Setting;
import java.util.List;

/** A service that does as little as one can. */
public abstract class Servers extends Setting {
  /** Is ready at once and never leads. */
  public static final class Server {
    /** Starts one. */
    public static Server start(Environment environment) {
      return new Server();
    }

    /** Returns whether it can be asked. */
    public boolean isReady() {
      return true;
    }
  }

  protected List<NodeId> leaders(SimNode<Server> a, SimNode<Server> b) {
    return List.of();
  }
}
