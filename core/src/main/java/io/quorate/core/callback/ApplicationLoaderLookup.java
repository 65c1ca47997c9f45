package io.quorate.core.callback;

/** Finds the class loader that application code expects on the threads that run it. */
public final class ApplicationLoaderLookup {
  private ApplicationLoaderLookup() {}

  /**
   * The context class loader of the calling thread, if that loader can load this library; otherwise
   * the loader of this library. The common pool, for example, has the system class loader, which
   * can load neither the library nor the application in an executable jar.
   */
  public static ClassLoader loader() {
    ClassLoader own = ApplicationLoaderLookup.class.getClassLoader();
    ClassLoader context = Thread.currentThread().getContextClassLoader();
    return context != null && knowsThisLibrary(context) ? context : own;
  }

  private static boolean knowsThisLibrary(ClassLoader loader) {
    try {
      Class<?> found = Class.forName(ApplicationLoaderLookup.class.getName(), false, loader);
      return found == ApplicationLoaderLookup.class;
    } catch (ClassNotFoundException | LinkageError e) {
      return false;
    }
  }
}
