import type { Duplex } from 'node:stream'
import { stateOf } from '../../api/swarm/task-state.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import type { ControlBackend } from '../routes/control-backend.ts'
import type { TerminalSize } from '../routes/terminal-size.ts'
import { readText } from '../server/json-body.ts'
import type { Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import { openTerminalSocket } from '../server/terminal-socket.ts'
import type { TargetLocation, TaskAccessBackend } from '../task-access/task-access-backend.ts'
import { endTerminal, readTerminalRequest, runShell, type ShellDeps } from './run-shell.ts'

const TASK_LABEL = 'com.docker.swarm.task.id'

export interface TerminalDeps extends ShellDeps {
  readonly control: Pick<ControlBackend, 'get'>
  readonly taskAccess?: Pick<TaskAccessBackend, 'find'>
}

/** Shoal extension: a shell in a task of this host or, at a manager, of any node. */
export function terminalRoutes(deps: TerminalDeps): readonly Route[] {
  return [
    route('GET', '/shoal/tasks/{id}/terminal', request => {
      const size = readTerminalRequest(request)
      return terminal((client, signal) => openInTask(deps, request.params.id ?? '', { size, client, signal }))
    }),
  ]
}

/** The node's end of a terminal that a manager passes on. */
export function nodeTerminalRoute(deps: ShellDeps): Route {
  return route('GET', '/shoal/containers/{id}/terminal', request => {
    const size = readTerminalRequest(request)
    return terminal(client => runShell(deps, request.params.id ?? '', size, client))
  })
}

/** Sends errors as messages after the handshake, because browsers hide the response to a refused handshake. */
function terminal(run: (client: Duplex, signal: AbortSignal) => Promise<void>): Reply {
  return {
    kind: 'terminal',
    take: client => {
      const life = new AbortController()
      client.once('close', () => life.abort(new Error('the terminal was closed')))
      run(client, life.signal).catch((error: unknown) => endTerminal(client, { error: messageOf(error) }))
    },
  }
}

interface Session {
  readonly size: TerminalSize
  readonly client: Duplex
  readonly signal: AbortSignal
}

async function openInTask(deps: TerminalDeps, ref: string, session: Session): Promise<void> {
  const { size, client, signal } = session
  // Tasks of this host need no manager.
  const [local] = await deps.containers.list({ filters: { label: [`${TASK_LABEL}=${ref}`] } })
  if (local?.Id !== undefined) return runShell(deps, local.Id, size, client)
  const task = await deps.control.get('task', ref, signal)
  const containerId = task.status?.container?.containerId ?? ''
  if (containerId === '' || !['starting', 'running'].includes(stateOf(task)))
    throw new ShoalError(
      'conflict',
      'not-running',
      `task ${ref} is not running: its state is ${stateOf(task)}; choose a running task of the service`,
    )
  const place = await deps.taskAccess?.find({ nodeId: task.nodeId }, signal)
  if (place?.connection === undefined) return runShell(deps, containerId, size, client)
  try {
    await proxyToNode(place.connection, { ...place, containerId }, session)
  } finally {
    place.connection.destroy()
  }
}

async function proxyToNode(
  connection: Duplex,
  { containerId, hostname }: TargetLocation,
  { size, client }: Session,
): Promise<void> {
  const path = `/shoal/containers/${encodeURIComponent(containerId)}/terminal?cols=${size.width}&rows=${size.height}`
  const opened = await openTerminalSocket(connection, path)
  if ('refusal' in opened) throw refusalOf(await readText(opened.refusal), hostname)
  const node = opened.messages
  // The node's only text message is its last one.
  let hasEnded = false
  node.on('data', (message: unknown) => (hasEnded ||= typeof message === 'string'))
  await new Promise<void>(resolve => {
    node.once('end', resolve).once('close', resolve)
    client.once('close', resolve)
    if (client.destroyed) resolve()
    client.pipe(node).pipe(client, { end: false })
  })
  node.unpipe()
  if (!(hasEnded as boolean))
    throw new ShoalError('unavailable', 'node-unreachable', `the connection to node ${hostname} was lost`)
  client.unpipe().end().resume()
}

function refusalOf(body: string, hostname: string): ShoalError {
  const { code, message = body } = JSON.parse(body) as { readonly code?: string; readonly message?: string }
  return code === 'task-access-off' || code === 'no-such-container'
    ? new ShoalError('unavailable', 'node-unreachable', message)
    : new ShoalError(
        'not-implemented',
        'not-supported',
        `node ${hostname} has no terminals (${message}): upgrade its Shoal, or use "docker exec"`,
      )
}
