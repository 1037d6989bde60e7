import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { MemoryKill, NodeReport, TroubleNote } from '../../src/api/generated/troubles.ts'
import { killCauseIn, killReason, killRemedy, largestUserSentence } from '../../src/api/swarm/trouble/memory-kill.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { KILLS_KEPT_MS, REPEATED_KILLS } from '../../src/api/swarm/trouble/host-troubles.ts'
import { troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { humanDuration } from '../../src/base/duration.ts'
import { groupBy } from '../../src/base/group-by.ts'
import { binarySize } from '../../src/base/human-size.ts'
import type { StoreView } from '../store/object-store.ts'
import { endedMs } from './crash-history.ts'
import { MINUTE_MS, nodeSubject, serviceSubject, type DetectionContext, type Finding } from './finding.ts'
import type { ServiceTaskSummary } from './task-summary.ts'

/** Repeated kills are over after this long without one, or after twice the time that the last ones took. */
const QUIET_MIN_MS = 15 * MINUTE_MS
const NOTES_MAX = 20

type Reports = ReadonlyMap<string, NodeReport>

interface Kill extends MemoryKill {
  readonly nodeId: string
}

/** Detects services whose processes are killed for memory again and again, whether or not their tasks live on. */
export function memoryKillFindings(
  context: DetectionContext,
  summaries: readonly ServiceTaskSummary[],
  reports: Reports,
): readonly Finding[] {
  const reported = groupBy(killsIn(reports), ({ serviceId }) => serviceId)
  return summaries.flatMap(({ service, killed }) => {
    const known = reported.get(service.id) ?? []
    if (known.length + killed.length < REPEATED_KILLS || hasRuns(service)) return []
    // Older nodes report no kills, and a restarted daemon has forgotten them, but the errors of tasks remain.
    const stored = killed.filter(({ id }) => !known.some(({ taskId }) => taskId === id)).map(killOf)
    // An update may have mended the cause.
    const sinceMs = Math.max(context.nowMs - KILLS_KEPT_MS, service.updateStatus?.startedAtMs ?? 0)
    const kills = [...known, ...stored].filter(({ atMs }) => atMs >= sinceMs).sort((a, b) => b.atMs - a.atMs)
    const [last] = kills
    const first = kills[REPEATED_KILLS - 1]
    if (last === undefined || first === undefined) return []
    const spanMs = last.atMs - first.atMs
    if (context.nowMs - last.atMs > Math.max(QUIET_MIN_MS, 2 * spanMs)) return []
    const subject = serviceSubject(service)
    const node = context.view.get('node', last.nodeId)
    return {
      kind: 'memory-kills',
      key: service.id,
      subject,
      tellAfterMs: MINUTE_MS,
      causedBy: [troubleId('tasks-stopped', service.id), troubleId('crash-loop', service.id)],
      taskId: last.taskId,
      title: `Service ${subject.name} keeps running out of memory`,
      cause:
        `The kernel killed ${REPEATED_KILLS} of its processes in ${humanDuration(spanMs).toLowerCase()}, the last ` +
        `on ${node === undefined ? last.nodeId : nodeName(node)}: ${killReason(last)}.${peakSentence(last)}`,
      remedy: killRemedy(last.cause, subject.name),
    } as const
  })
}

/** Adds who filled the host to each finding whose task was killed on a full one. */
export function withLargestUsers(view: StoreView, findings: readonly Finding[], reports: Reports): readonly Finding[] {
  const kills = killsIn(reports)
  return findings.map(finding => {
    if (killCauseIn(finding.cause) !== 'host') return finding
    // The report of the task's own kill may come a heartbeat after its error.
    const task = view.get('task', finding.taskId ?? '')
    const kill =
      kills.find(({ taskId }) => taskId === finding.taskId) ??
      kills.find(({ nodeId, serviceId }) => nodeId === task?.nodeId && serviceId === task.serviceId)
    return kill === undefined ? finding : { ...finding, cause: finding.cause + largestUserSentence(kill) }
  })
}

/** Saturated nodes and throttled services. They are no troubles, since a batch job is meant to use all that it gets. */
export function cpuNotes(view: StoreView, reports: Reports): readonly TroubleNote[] {
  const saturated = [...reports].flatMap(([nodeId, { shortages }]) => {
    const node = view.get('node', nodeId)
    if (node === undefined || shortages?.isSaturated !== true) return []
    const most = shortages.busiest === '' ? '' : `, mostly with ${shortages.busiest}`
    const text = `The CPUs of node ${nodeName(node)} stay busy${most}, so its tasks may be slow.`
    return { subject: nodeSubject(node), text }
  })
  const serviceIds = new Set([...reports.values()].flatMap(({ shortages }) => shortages?.throttledServiceIds ?? []))
  const throttled = [...serviceIds].flatMap(id => {
    const service = view.get('service', id)
    if (service === undefined) return []
    const subject = serviceSubject(service)
    const text =
      `Service ${subject.name} is throttled by its CPU limit most of the time. If it is too slow, see ` +
      `"shoal service why ${subject.name}".`
    return { subject, text }
  })
  return [saturated, throttled].flatMap(notes => notes.sort((a, b) => (a.text < b.text ? -1 : 1)).slice(0, NOTES_MAX))
}

/** Each node's kills, newest first. */
function killsIn(reports: Reports): readonly Kill[] {
  return [...reports].flatMap(([nodeId, { shortages }]) => shortages?.kills.map(kill => ({ ...kill, nodeId })) ?? [])
}

function killOf(task: Task): Kill {
  return {
    serviceId: task.serviceId,
    taskId: task.id,
    nodeId: task.nodeId,
    atMs: endedMs(task),
    cause: killCauseIn(task.status?.err ?? ''),
    limitBytes: task.spec?.resources?.limits?.memoryBytes ?? 0,
    peakBytes: 0,
    largestUser: '',
    largestUserBytes: 0,
  }
}

/** At its own limit, a task's peak is that limit. */
function peakSentence({ cause, peakBytes, limitBytes }: Kill): string {
  if (cause === 'limit' || peakBytes === 0) return ''
  const limit = limitBytes === 0 ? 'it has no limit' : `its limit is ${binarySize(limitBytes, 4)}`
  return ` The task's peak was ${binarySize(peakBytes, 4)}, and ${limit}.`
}
