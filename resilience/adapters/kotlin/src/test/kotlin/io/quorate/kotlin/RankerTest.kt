package io.quorate.kotlin

import io.quorate.resilience.Attempt
import io.quorate.resilience.Backoff
import io.quorate.resilience.Guard
import io.quorate.resilience.Retry
import java.io.IOException
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.future.await
import kotlinx.coroutines.future.future
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test

/** A guard for work that suspends. */
class SuspendingGuard(private val guard: Guard) {
    // Not the caller's scope, which one failed attempt would cancel.
    private val scope = CoroutineScope(SupervisorJob() + Dispatchers.Default)

    suspend fun <R> call(work: suspend (Attempt) -> R): R =
        guard.callAsync { attempt ->
            val stage = scope.future { work(attempt) }
            attempt.onCancel { stage.cancel(true) }
            stage
        }.await()
}

class RankerTest {
    private val guard = SuspendingGuard(
        Guard.named("ranker").retry(Retry.idempotent(3).withBackoff(Backoff.none())).build()
    )

    @Test
    fun `a failure is tried again`() = runBlocking<Unit> {
        var requests = 0

        val ranked = guard.call {
            if (++requests < 3) throw IOException("connection reset") else "items ranked"
        }

        assertThat(ranked).isEqualTo("items ranked")
        assertThat(requests).isEqualTo(3)
    }

    @Test
    fun `cancelling the caller cancels the request`() = runBlocking<Unit> {
        val begun = CompletableDeferred<Unit>()
        val cancelled = CompletableDeferred<Unit>()

        val caller = launch {
            guard.call {
                begun.complete(Unit)
                try {
                    awaitCancellation()
                } finally {
                    cancelled.complete(Unit)
                }
            }
        }
        begun.await()
        caller.cancelAndJoin()

        cancelled.await()
    }
}
