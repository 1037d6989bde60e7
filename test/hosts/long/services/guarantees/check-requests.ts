/** Shoal never takes a healthy service down: each failed request needs a fault that can explain it. */
import assert from 'node:assert/strict'
import type { HttpReport } from '../../../../support/http-load-main.ts'
import type { Outage } from './faults.ts'
import type { Journal } from './journal.ts'
import { isGood } from './stack-file.ts'

/** A request that began this long before a fault may still have been under way. */
const UNDER_WAY_MS = 2_000
/** The other nodes hear a moment after the managers which tasks no longer run. */
const SPREAD_MS = 5_000
const FAILURES_SHOWN = 10

interface FailedRequest {
  readonly beganMs: number
  /** The host whose published port it went to. */
  readonly host: number
}

function explains({ kind, host, fromMs, toMs, takeover }: Outage, request: FailedRequest): boolean {
  if (request.beganMs < fromMs - UNDER_WAY_MS || request.beganMs > toMs + SPREAD_MS) return false
  const isTakenOver = takeover !== undefined && request.beganMs > takeover.toMs + SPREAD_MS
  const isDown = takeover !== undefined && request.beganMs >= takeover.fromMs
  switch (kind) {
    // Every host sends requests to the tasks of the lost one, until that counts as down.
    case 'reboot':
    case 'cut':
      return request.host === host || !isTakenOver
    // Containers go on without their daemon, but its host does not learn that tasks have been replaced. Once the
    // host counts as down its tasks get no traffic, and they may have been the only ones.
    case 'kill-daemon':
    case 'upgrade':
      return request.host === host || (isDown && !isTakenOver)
    case 'kill-manager':
    case 'fill-disk':
      return false
  }
}

function parseFailure(line: string): FailedRequest {
  const [, time = '', host] = /^(\S+) \w+ connection to 10\.99\.0\.(\d+)/.exec(line) ?? assert.fail(line)
  return { beganMs: Date.parse(time), host: Number(host) }
}

export function checkRequests(journal: Journal, report: HttpReport, outage: Outage | undefined): void {
  const { requests, failures, answers } = report
  const unexplained = failures.filter(line => outage === undefined || !explains(outage, parseFailure(line)))
  const explained = failures.length - unexplained.length
  journal.note(`${failures.length} of ${requests} requests failed`)
  journal.count('requests sent', requests)
  journal.count('requests failed', failures.length)
  journal.count('requests failed, unexplained', unexplained.length)
  if (outage !== undefined) journal.count(`requests failed, explained by ${outage.kind}`, explained)
  if (unexplained.length > 0) {
    const shown = unexplained.slice(0, FAILURES_SHOWN).join('\n  ')
    journal.violate('requests', `no fault explains ${unexplained.length} failed requests:\n  ${shown}`)
  }
  for (const [page, count] of Object.entries(answers))
    if (!isGood(page) || !page.includes(' secret-')) journal.violate('requests', `${count} requests got "${page}"`)
}
