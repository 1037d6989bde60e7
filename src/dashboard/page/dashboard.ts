import { createContext, type ComponentChild, type VNode } from 'preact'
import { useContext, useEffect, useState } from 'preact/hooks'
import { ROLES, type Role, type Session } from '../../api/dashboard/access.ts'
import type { LoadKey, LogLine } from '../../api/dashboard/live.ts'
import type { LoadRange } from '../../api/dashboard/load-ranges.ts'
import type { Answer, Path } from '../../api/engine/answers.ts'
import type { TroublesJson } from '../../api/engine/trouble-json.ts'
import type { ClusterState } from '../model/cluster-state.ts'
import { mergeLines } from '../model/log-lines.ts'
import type { Overview } from '../model/overview.ts'
import type { TroubleGroup } from '../model/troubles.ts'
import type { LiveFeed } from './live-feed.ts'
import { request } from './session.ts'

export interface Dashboard {
  readonly session: Session
  readonly feed: LiveFeed
  readonly state: ClusterState
  readonly overview: Overview
  readonly troubles: Polled<TroublesJson>
  /** The troubles and the unhealthy services, worst first. */
  readonly troubleGroups: readonly TroubleGroup[]
  /** `state` may be out of date: there is no leader, or no connection. */
  readonly isStale: boolean
  /** The time range that the user has chosen for the charts. */
  readonly range: LoadRange
  readonly setRange: (range: LoadRange) => void
  readonly nowMs: number
  readonly showDialog: (dialog: ComponentChild) => void
  readonly showNotice: (text: string, isError?: boolean) => void
}

export const DashboardContext = createContext<Dashboard | undefined>(undefined)

export function useDashboard(): Dashboard {
  const dashboard = useContext(DashboardContext)
  if (dashboard === undefined) throw new Error('a view is outside the dashboard')
  return dashboard
}

/**
 * Whether the session has at least this role, and is connected to a manager. Only for hiding controls: the gate
 * enforces roles.
 */
export function useHasRole(role: Role): boolean {
  const { session, state } = useDashboard()
  return state.info?.role === 'manager' && ROLES.indexOf(session.Role) >= ROLES.indexOf(role)
}

/**
 * Subscribes to resource usage while the view is shown: the newest sample for the keys in `latest`, and also a time
 * series for those in `history`. Call it at most once per view.
 */
export function useLoad(latest: readonly LoadKey[], history: readonly LoadKey[], fixedRange?: LoadRange): void {
  const { feed, range: chosen } = useDashboard()
  const range = fixedRange ?? chosen
  useEffect(() => {
    feed.state.range = range
    feed.subscribe({ load: { latest: [...new Set([...latest, ...history])], history, range } })
    return () => {
      feed.subscribe({ load: null })
      feed.state.forgetLoad()
    }
  }, [JSON.stringify([latest, history, range])])
}

export interface Logs {
  readonly lines: readonly LogLine[]
  readonly dropped: number
  readonly error: string
}

const NO_LOGS: Logs = { lines: [], dropped: 0, error: '' }

/** Subscribes to the merged log lines of services and tasks. Call it at most once per view. */
export function useLogs(services: readonly string[], tasks: readonly string[], tail: number): Logs {
  const { feed } = useDashboard()
  const [logs, setLogs] = useState(NO_LOGS)
  useEffect(() => {
    setLogs(NO_LOGS)
    if (services.length + tasks.length === 0) return undefined
    feed.onLogs = message =>
      setLogs(({ lines, dropped, error }) =>
        message === undefined
          ? NO_LOGS
          : {
              lines: mergeLines(lines, message.lines),
              dropped: dropped + (message.dropped ?? 0),
              error: message.error ?? error,
            },
      )
    feed.subscribe({ logs: { id: 0, services, tasks, tail } })
    return () => {
      feed.onLogs = () => undefined
      feed.subscribe({ logs: null })
    }
  }, [JSON.stringify([services, tasks])])
  return logs
}

/**
 * GETs a path, and again when `trigger` changes. The previous response is kept meanwhile.
 * @param path undefined disables the request
 */
export function useGet<P extends string>(
  path: Path<'GET', P> | undefined,
  trigger?: unknown,
): { readonly value?: Answer<'GET', P>; readonly error?: string } {
  const { session } = useDashboard()
  const [result, setResult] = useState<{
    readonly path?: string
    readonly value?: Answer<'GET', P>
    readonly error?: string
  }>({})
  useEffect(() => {
    let isWanted = true
    if (path !== undefined)
      request<'GET', P>(session, 'GET', path).then(
        value => isWanted && setResult({ path, value }),
        (error: Error) => isWanted && setResult({ path, error: error.message }),
      )
    return () => {
      isWanted = false
    }
  }, [path, trigger])
  return result.path === path ? result : {}
}

export function linkTo(view: string, name?: string): string {
  return `#/${view}${name === undefined ? '' : `/${encodeURIComponent(name)}`}`
}

/** Views by their name in the URL, each with the menu entry that it belongs to. */
export type Views = Readonly<Record<string, readonly [(props: { readonly name: string }) => VNode, string]>>

export interface Polled<T> {
  /** The last successful response, which is kept while later requests fail. */
  readonly value?: T | undefined
  readonly error?: string | undefined
  /** Polls immediately, for example after a change. */
  readonly refresh: () => void
}

/**
 * Polls a path with GET, for data that the live connection does not carry. The pause starts after each response, so
 * requests never pile up.
 * @param path undefined disables polling
 */
export function usePoll<P extends string>(
  session: Session,
  path: Path<'GET', P> | undefined,
  pauseMs: number,
): Polled<Answer<'GET', P>> {
  const [result, setResult] = useState<Omit<Polled<Answer<'GET', P>>, 'refresh'>>({})
  const [round, setRound] = useState(0)
  useEffect(() => {
    if (path === undefined) return undefined
    const controller = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    const poll = async (): Promise<void> => {
      const next = await request<'GET', P>(session, 'GET', path, undefined, controller.signal).then(
        value => ({ value, error: undefined }),
        (error: Error) => ({ error: error.message }),
      )
      if (controller.signal.aborted) return
      setResult(before => ({ ...before, ...next }))
      timer = setTimeout(() => void poll(), pauseMs)
    }
    void poll()
    return () => {
      controller.abort()
      clearTimeout(timer)
    }
  }, [path, round])
  return { ...result, refresh: () => setRound(count => count + 1) }
}
