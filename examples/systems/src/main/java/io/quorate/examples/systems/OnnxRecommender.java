package io.quorate.examples.systems;

import io.quorate.onnx.Layer;
import io.quorate.onnx.Layer.Activation;
import io.quorate.onnx.OnnxExport;
import io.quorate.onnx.OnnxReplica;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A replica that computes with ONNX Runtime. */
final class OnnxRecommender implements BackingSystems.Replica {
  private static final int MAX_BATCH = 32;

  private final OnnxReplica replica;

  OnnxRecommender(String name, RecommendationModel model) {
    replica = OnnxReplica.open(name, export(model), MAX_BATCH);
  }

  private static byte[] export(RecommendationModel model) {
    Layer layer = new Layer(model.pages(), model.pages(), Activation.IDENTITY);
    return OnnxExport.dense(model.parameters(), List.of(layer));
  }

  @Override
  public CompletableFuture<float[]> scores(float[] visited) {
    return replica.predict(visited);
  }

  @Override
  public CompletableFuture<?> load(RecommendationModel model) {
    return replica.load(export(model));
  }

  @Override
  public void close() {
    replica.close();
  }
}
