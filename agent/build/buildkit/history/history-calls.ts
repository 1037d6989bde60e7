import type { BuildRecord, ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import { CONTROL_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { unaryHandler, type RpcServer } from '../../../../src/base/rpc.ts'
import { timeOf } from '../control/build-progress.ts'
import type { ClientBuild } from '../control/client-builds.ts'
import { notSupported } from '../control/option-table.ts'
import { redactedOptions } from '../control/solve-frontend.ts'
import type { BuildHistory } from './build-history.ts'
import { readHistoryFilter } from './history-filter.ts'

/** Header by which clients know how long a build has been running. */
const NOW_HEADER = 'buildkit-current-timestamp'
/** gRPC status codes. */
const CANCELLED = 1
const UNKNOWN = 2

/** `docker buildx history`, and what clients ask after each build. */
export function serveHistory(server: Pick<RpcServer, 'handle'>, history: BuildHistory, clock: Clock): void {
  server.handle(CONTROL_RPC.listenBuildHistory, async function* (requests, { signal, sendMetadata }) {
    sendMetadata?.({ [NOW_HEADER]: new Date(clock.nowMs()).toISOString() })
    for await (const request of requests) {
      yield* history.listen(request, readHistoryFilter(request.filter, clock.nowMs()), signal)
      return
    }
  })
  server.handle(
    CONTROL_RPC.updateBuildHistory,
    unaryHandler(async request => {
      if (request.pinned) throw notSupported('pinning a build in the history')
      // Records are complete when their build has ended: there is nothing to finalize.
      if (request.delete) await history.remove(request.ref)
      return {}
    }),
  )
}

/** Adds a starting build to the history. @returns a function that records its end, given the response or the error */
export function recordBuild(
  request: ControlSolveRequest,
  build: ClientBuild,
  { history, clock }: { readonly history: BuildHistory; readonly clock: Clock },
): (answer: Readonly<Record<string, string>> | undefined, error?: unknown) => Promise<void> {
  const createdAt = timeOf(clock)
  const describe = (): BuildRecord =>
    make('BuildRecord', {
      ref: request.ref,
      frontend: build.frontend,
      frontendAttrs: { ...redactedOptions(request.frontendAttrs), ...build.options },
      exporters: request.exporters,
      createdAt,
      ...build.progress.record.counts(),
      warnings: build.progress.record.warnings,
    })
  history.begin(request.ref, describe)
  return async (exporterResponse = {}, error) => {
    const failure =
      error === undefined
        ? {}
        : {
            error: make('BuildError', isCancelled(error) ? CANCELLATION : { code: UNKNOWN, message: messageOf(error) }),
          }
    const record = { ...describe(), completedAt: timeOf(clock), exporterResponse, ...failure }
    await history.end(record, build.progress.record)
  }
}

/** Clients recognise cancelled builds by this message. */
const CANCELLATION = { code: CANCELLED, message: 'context canceled' }

function isCancelled(error: unknown): boolean {
  return error instanceof ShoalError && (error.kind === 'cancelled' || error.code === 'build-client-left')
}
