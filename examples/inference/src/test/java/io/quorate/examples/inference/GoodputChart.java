package io.quorate.examples.inference;

import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Draws goodput against offered load, as an SVG image with up to three curves. */
final class GoodputChart {
  private static final List<String> STROKES =
      List.of("stroke='#0072b2'", "stroke='#009e73' stroke-dasharray='6 4'", "stroke='#d55e00'");
  private static final int MAX_LOAD = 5;

  private final StringBuilder svg = new StringBuilder();

  private GoodputChart() {}

  /**
   * Returns the image.
   *
   * @param loads multiples of the capacity
   * @param curves the goodput at each load in percent of the capacity, by the server's name
   */
  static String svg(List<Double> loads, Map<String, List<Double>> curves) {
    GoodputChart chart = new GoodputChart();
    chart.add("<svg xmlns='http://www.w3.org/2000/svg' width='640' height='350'");
    chart.add("    font-family='sans-serif' font-size='13'>");
    chart.add("<rect width='640' height='350' fill='white'/>");
    chart.axes();
    int index = 0;
    for (Map.Entry<String, List<Double>> curve : curves.entrySet()) {
      chart.curve(index++, curve.getKey(), loads, curve.getValue());
    }
    chart.add("</svg>");
    return chart.svg.toString();
  }

  private void axes() {
    text(x(0), 24, "start", "Answers in time, relative to the capacity");
    text(x(MAX_LOAD / 2.0), 338, "middle", "Offered load, relative to the capacity");
    for (int percent = 0; percent <= 100; percent += 25) {
      add("<path d='M%d %dH%d' stroke='#ddd'/>", x(0), y(percent), x(MAX_LOAD));
      text(x(0) - 8, y(percent) + 4, "end", percent + " %");
    }
    for (int load = 0; load <= MAX_LOAD; load++) {
      text(x(load), y(0) + 22, "middle", 100 * load + " %");
    }
  }

  private void curve(int index, String name, List<Double> loads, List<Double> percents) {
    int legendY = y(45) + 18 * index;
    add("<g fill='none' stroke-width='2' %s>", STROKES.get(index));
    StringBuilder path = new StringBuilder();
    for (int i = 0; i < loads.size(); i++) {
      int x = x(loads.get(i));
      int y = y(percents.get(i));
      path.append(i == 0 ? "M" : "L").append(x).append(' ').append(y);
      add("<circle cx='%d' cy='%d' r='3' stroke-dasharray='none'/>", x, y);
    }
    add("<path d='%sM%d %dh30'/></g>", path, x(3.5), legendY);
    text(x(3.5) + 38, legendY + 4, "start", name);
  }

  private void text(int x, int y, String anchor, String text) {
    add("<text x='%d' y='%d' text-anchor='%s'>%s</text>", x, y, anchor, text);
  }

  private void add(String format, Object... values) {
    svg.append(String.format(Locale.ROOT, format, values)).append('\n');
  }

  private static int x(double load) {
    return (int) Math.round(60 + 108 * load);
  }

  private static int y(double percent) {
    return (int) Math.round(290 - 2.4 * percent);
  }
}
