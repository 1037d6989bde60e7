import { make } from '../../../../src/api/codec/codec.ts'
import type { BuildRecord, BuildTime, ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import { CONTROL_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { parseDurationNs } from '../../../../src/base/duration.ts'
import { messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { unaryHandler, type RpcServer } from '../../../../src/base/rpc.ts'
import { parseTimestampMs } from '../../../../src/base/timestamp.ts'
import { timeOf } from '../control/build-progress.ts'
import type { ClientBuild } from '../control/client-builds.ts'
import { badOption, notSupported } from '../control/option-table.ts'
import { readFilter, type FilterFields } from '../control/record-filter.ts'
import { redactedOptions } from '../control/solve-frontend.ts'
import type { BuildHistory } from './build-history.ts'

/** The response header with the daemon's current time, from which clients compute how long a build has been running. */
const NOW_HEADER = 'buildkit-current-timestamp'
/** gRPC status codes. */
const CANCELLED = 1
const UNKNOWN = 2

const FILTER_FIELDS: FilterFields<BuildRecord> = {
  ref: ({ ref }) => ref,
  repository: ({ frontendAttrs }) => frontendAttrs['vcs:source'] ?? frontendAttrs['context']?.replace(/[#?].*/s, ''),
  status: ({ completedAt, error }) => {
    if (completedAt === undefined) return 'running'
    return error === undefined ? 'completed' : error.message.includes('context canceled') ? 'canceled' : 'error'
  },
}

/** Time fields of filters, in milliseconds. `completedAt` and `duration` are 0 while a build runs. */
const FILTER_TIMES: Readonly<Record<string, (record: BuildRecord) => number>> = {
  startedAt: ({ createdAt }) => msOf(createdAt),
  completedAt: ({ completedAt }) => msOf(completedAt),
  duration: ({ createdAt, completedAt }) => (completedAt === undefined ? 0 : msOf(completedAt) - msOf(createdAt)),
}

/** Serves the build history RPCs, which `docker buildx history` uses and clients also call after each build. */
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
      // The request's Finalize flag is ignored, because a record is already complete when its build ends.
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

/** Filters of `docker buildx history ls`: "status==error,startedAt>24h". @throws `not-supported`, `bad-parameter` */
export function readHistoryFilter(texts: readonly string[], nowMs: number): (record: BuildRecord) => boolean {
  return readFilter(texts, FILTER_FIELDS, term => {
    const [, name = '', sign, orEqual, value = ''] = /^(startedAt|completedAt|duration)([<>])(=?)(.*)/.exec(term) ?? []
    const readMs = FILTER_TIMES[name]
    if (readMs === undefined) return undefined
    const limitMs = limitOf(name, value, nowMs)
    return record => {
      const ms = readMs(record)
      return ms === limitMs ? orEqual === '=' : ms > limitMs === (sign === '>')
    }
  })
}

function limitOf(name: string, value: string, nowMs: number): number {
  const durationNs = parseDurationNs(value)
  if (durationNs !== undefined) return name === 'duration' ? durationNs / 1e6 : nowMs - durationNs / 1e6
  const ms = name === 'duration' ? undefined : parseTimestampMs(value)
  if (ms === undefined) throw badOption(name, value, name === 'duration' ? 'a duration' : 'a duration or a time')
  return ms
}

function msOf(time: BuildTime | undefined): number {
  return time === undefined ? 0 : time.seconds * 1000 + time.nanos / 1e6
}
