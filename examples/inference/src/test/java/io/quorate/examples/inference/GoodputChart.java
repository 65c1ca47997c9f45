package io.quorate.examples.inference;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Prints the results of {@link OverloadBenchmark} as a table, and draws them as an SVG image. */
public final class GoodputChart {
  private static final int MAX_LOAD = 5;

  /** The load is a multiple of the capacity, and the goodput is in percent of it. */
  private record Point(double load, double percent) {}

  private record Curve(String name, String stroke, List<Point> points) {}

  private final StringBuilder svg = new StringBuilder();

  private GoodputChart() {}

  /** Takes the folder with the results, and the file for the image. */
  public static void main(String[] arguments) throws IOException {
    Path folder = Path.of(arguments[0]);
    List<Curve> curves =
        List.of(
            new Curve("Quorate, HTTP", "stroke='#0072b2'", read(folder, "http")),
            new Curve(
                "Quorate, gRPC", "stroke='#009e73' stroke-dasharray='6 4'", read(folder, "grpc")),
            new Curve("Spring MVC", "stroke='#d55e00'", read(folder, "spring")));
    System.out.print("| offered load |");
    curves.forEach(curve -> System.out.print(" " + curve.name() + " |"));
    for (int i = 0; i < curves.get(0).points().size(); i++) {
      System.out.printf(Locale.ROOT, "%n| %.0f %% |", 100 * curves.get(0).points().get(i).load());
      for (Curve curve : curves) {
        System.out.printf(Locale.ROOT, " %.0f %% |", curve.points().get(i).percent());
      }
    }
    System.out.println();
    Files.writeString(Path.of(arguments[1]), new GoodputChart().draw(curves));
  }

  private static List<Point> read(Path folder, String server) throws IOException {
    List<Point> points = new ArrayList<>();
    for (String line : Files.readAllLines(folder.resolve(server + ".txt"))) {
      String[] values = line.split(" ", 2);
      points.add(new Point(Double.parseDouble(values[0]), Double.parseDouble(values[1])));
    }
    return points;
  }

  private String draw(List<Curve> curves) {
    add("<svg xmlns='http://www.w3.org/2000/svg' width='660' height='380'");
    add("    font-family='sans-serif' font-size='13' fill='#222'>");
    add("<rect width='660' height='380' fill='white'/>");
    add("<g font-size='16' font-weight='bold'>");
    text(20, 28, "start", "Work answered within 1 s, as a model server is overloaded");
    add("</g><g fill='#555'>");
    text(20, 48, "start", "A real ONNX model, requests of unequal size, default settings");
    add("</g>");
    axes();
    for (int i = 0; i < curves.size(); i++) {
      curve(curves.get(i), y(43) + 20 * i);
    }
    add("</svg>");
    return svg.toString();
  }

  private void axes() {
    add("<path d='M%d %dH%dV%dH%dz' fill='#f6f3ee'/>", x(1), y(0), x(MAX_LOAD), y(100), x(1));
    add("<g transform='translate(26 %d) rotate(-90)'>", y(50));
    text(0, 0, "middle", "Answered in time, % of capacity");
    add("</g>");
    text(x(MAX_LOAD / 2.0), 366, "middle", "Offered load, as a multiple of the model's capacity");
    for (int percent = 0; percent <= 100; percent += 25) {
      add("<path d='M%d %dH%d' stroke='#ddd'/>", x(0), y(percent), x(MAX_LOAD));
      text(x(0) - 8, y(percent) + 4, "end", percent + " %");
    }
    for (int load = 0; load <= MAX_LOAD; load++) {
      text(x(load), y(0) + 22, "middle", load == 0 ? "0" : load + "×");
    }
    add("<g fill='#776f60' font-style='italic'>");
    text(x(3), y(62), "middle", "overload: more requests than the model can compute");
    add("</g>");
  }

  private void curve(Curve curve, int legendY) {
    add("<g fill='white' stroke-width='2.5' %s>", curve.stroke());
    StringBuilder path = new StringBuilder();
    for (Point point : curve.points()) {
      path.append(path.isEmpty() ? "M" : "L").append(x(point.load()));
      path.append(' ').append(y(point.percent()));
    }
    add("<path fill='none' d='%sM%d %dh30'/>", path, x(3.5), legendY);
    for (Point point : curve.points()) {
      add(
          "<circle cx='%d' cy='%d' r='3' stroke-dasharray='none'/>",
          x(point.load()), y(point.percent()));
    }
    add("</g>");
    text(x(3.5) + 38, legendY + 4, "start", curve.name());
  }

  private void text(int x, int y, String anchor, String text) {
    add("<text x='%d' y='%d' text-anchor='%s'>%s</text>", x, y, anchor, text);
  }

  private void add(String format, Object... values) {
    svg.append(String.format(Locale.ROOT, format, values)).append('\n');
  }

  private static int x(double load) {
    return (int) Math.round(85 + 110 * load);
  }

  private static int y(double percent) {
    return (int) Math.round(320 - 2.4 * percent);
  }
}
