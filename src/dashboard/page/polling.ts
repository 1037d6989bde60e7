import { useEffect, useState } from 'preact/hooks'
import type { Session } from '../../api/dashboard/access.ts'
import type { Answer, Path } from '../../api/engine/answers.ts'
import { request } from './session.ts'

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
