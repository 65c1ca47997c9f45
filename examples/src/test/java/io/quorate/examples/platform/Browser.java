package io.quorate.examples.platform;

import java.awt.image.BufferedImage;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.WebSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.imageio.ImageIO;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * A headless Chromium with one page, asked over its DevTools protocol. Each call waits for the
 * browser's reply, for a minute at most.
 */
final class Browser implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofMinutes(1);

  private final HttpClient client = HttpClient.newHttpClient();
  private final BlockingQueue<JsonNode> replies = new LinkedBlockingQueue<>();
  private final Process process;
  private final WebSocket socket;
  private int lastId;
  private double mouseX;
  private double mouseY;

  /** {@code profile} is a directory of its own. */
  Browser(Path program, Path profile, String address) throws Exception {
    ProcessBuilder browser =
        new ProcessBuilder(
                program.toString(),
                "--headless", "--no-sandbox", "--disable-gpu", "--disable-quic",
                "--no-first-run", "--disable-background-networking",
                "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
                "--window-size=1280,1800", "--remote-debugging-port=0",
                "--user-data-dir=" + profile, address)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD);
    // Keep the browser's temporary files in the profile; they would be left elsewhere otherwise.
    browser.environment().put("TMPDIR", profile.toString());
    process = browser.start();
    try {
      socket =
          client
              .newWebSocketBuilder()
              .connectTimeout(PATIENCE)
              .buildAsync(pageOf(profile), new Replies())
              .get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      await("location.href === '" + address + "' && document.readyState === 'complete'");
    } catch (Exception e) {
      process.destroyForcibly();
      throw e;
    }
  }

  /** The browser of this machine, if it has one. */
  static Optional<Path> installed() {
    return Stream.of("/usr/bin/chromium", "/usr/bin/chromium-browser", "/usr/bin/google-chrome")
        .map(Path::of)
        .filter(Files::isExecutable)
        .findFirst();
  }

  /** Where the page is to be asked: the browser writes its port down once it listens. */
  private URI pageOf(Path profile) throws Exception {
    Path file = profile.resolve("DevToolsActivePort");
    Waiting.until(
        () -> Files.exists(file) && Files.readAllLines(file).size() == 2, PATIENCE, "a browser");
    URI list = URI.create("http://127.0.0.1:" + Files.readAllLines(file).get(0) + "/json/list");
    String pages =
        client.send(HttpRequest.newBuilder(list).build(), BodyHandlers.ofString()).body();
    for (JsonNode page : JsonMapper.shared().readTree(pages)) {
      JsonNode about = page;
      if (about.get("type").asString().equals("page")) {
        return URI.create(about.get("webSocketDebuggerUrl").asString());
      }
    }
    throw new IOException("the browser has no page: " + pages);
  }

  /** The value of {@code script} on the page, as text. */
  String evaluate(String script) throws Exception {
    ObjectNode parameters = JsonMapper.shared().createObjectNode();
    parameters.put("expression", "String(" + script + ")");
    JsonNode result = call("Runtime.evaluate", parameters);
    if (result.has("exceptionDetails")) {
      throw new IllegalArgumentException(script + ": " + result.get("exceptionDetails"));
    }
    return result.get("result").get("value").asString();
  }

  /** Waits until {@code script} is true on the page. */
  void await(String script) throws Exception {
    Waiting.until(() -> evaluate(script).equals("true"), PATIENCE, script);
  }

  void click(String selector) throws Exception {
    press(selector);
    release();
  }

  /** Presses the left button of the mouse in the middle of what {@code selector} finds. */
  void press(String selector) throws Exception {
    String found = "document.querySelector('" + selector + "')";
    evaluate(found + ".scrollIntoView({block: 'center'})");
    String[] middle =
        evaluate(
                "(() => { const box = " + found + ".getBoundingClientRect();"
                    + " return [box.x + box.width / 2, box.y + box.height / 2] })()")
            .split(",");
    mouseX = Double.parseDouble(middle[0]);
    mouseY = Double.parseDouble(middle[1]);
    mouse("mousePressed");
  }

  /** Releases the button of the mouse where it was pressed. */
  void release() throws Exception {
    mouse("mouseReleased");
  }

  private void mouse(String what) throws Exception {
    ObjectNode event = JsonMapper.shared().createObjectNode();
    event.put("type", what);
    event.put("x", mouseX);
    event.put("y", mouseY);
    event.put("button", "left");
    event.put("clickCount", 1);
    call("Input.dispatchMouseEvent", event);
  }

  /** Types into what has the focus. */
  void type(String text) throws Exception {
    ObjectNode parameters = JsonMapper.shared().createObjectNode();
    parameters.put("text", text);
    call("Input.insertText", parameters);
  }

  BufferedImage screenshot() throws Exception {
    String png = call("Page.captureScreenshot", JsonMapper.shared().createObjectNode()).get("data").asString();
    return ImageIO.read(new ByteArrayInputStream(Base64.getDecoder().decode(png)));
  }

  private JsonNode call(String method, JsonNode parameters) throws Exception {
    ObjectNode request = JsonMapper.shared().createObjectNode();
    request.put("id", ++lastId);
    request.put("method", method);
    request.set("params", parameters);
    socket.sendText(request.toString(), true).get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    JsonNode reply = replies.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    if (reply == null || reply.get("id").asInt() != lastId || !reply.has("result")) {
      throw new IOException(method + " was answered by " + reply);
    }
    return reply.get("result");
  }

  @Override
  public void close() {
    socket.abort();
    process.destroy();
    process.onExit().orTimeout(PATIENCE.toSeconds(), TimeUnit.SECONDS).join();
  }

  /** Puts messages together from their parts; events, of which none was asked for, are dropped. */
  private final class Replies implements WebSocket.Listener {
    private final StringBuilder parts = new StringBuilder();

    @Override
    public CompletionStage<?> onText(WebSocket socket, CharSequence part, boolean last) {
      parts.append(part);
      if (last) {
        JsonNode message = JsonMapper.shared().readTree(parts.toString());
        parts.setLength(0);
        if (message.has("id")) {
          replies.add(message);
        }
      }
      socket.request(1);
      return null;
    }
  }
}
