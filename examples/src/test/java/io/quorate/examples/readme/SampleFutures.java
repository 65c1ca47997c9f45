package io.quorate.examples.readme;

import com.sun.source.tree.ExpressionStatementTree;
import com.sun.source.tree.MethodInvocationTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TaskEvent;
import com.sun.source.util.TaskListener;
import com.sun.source.util.TreePath;
import com.sun.source.util.TreePathScanner;
import com.sun.source.util.Trees;
import java.util.ArrayList;
import java.util.List;

/** Finds statements that discard a future, so that its failure would go unnoticed. */
final class SampleFutures extends TreePathScanner<Void, Void> implements TaskListener {
  /** A last stage that sees the failure, or an action on a future that itself reports one. */
  private static final String HANDLED =
      "(?s).*\\.(whenComplete|handle|exceptionally|(lost|failure)\\(\\)\\.then\\w+)";

  private final Trees trees;
  private final List<String> found = new ArrayList<>();

  private SampleFutures(JavacTask task) {
    this.trees = Trees.instance(task);
  }

  /** Returns a list that is filled while {@code task} runs. */
  static List<String> of(JavacTask task) {
    SampleFutures scanner = new SampleFutures(task);
    task.addTaskListener(scanner);
    return scanner.found;
  }

  @Override
  public void finished(TaskEvent event) {
    if (event.getKind() == TaskEvent.Kind.ANALYZE) {
      scan(event.getCompilationUnit(), null);
    }
  }

  @Override
  public Void visitExpressionStatement(ExpressionStatementTree statement, Void unused) {
    if (statement.getExpression() instanceof MethodInvocationTree call
        && String.valueOf(trees.getTypeMirror(new TreePath(getCurrentPath(), call)))
            .startsWith("java.util.concurrent.Complet")
        && !call.getMethodSelect().toString().matches(HANDLED)) {
      found.add("the future is dropped: " + statement);
    }
    return super.visitExpressionStatement(statement, null);
  }
}
