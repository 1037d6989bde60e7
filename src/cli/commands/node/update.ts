import type { Node, NodeSpec } from '../../../api/engine/swarm-json.ts'
import { COMPOSE_SERVICE_LABEL } from '../../../api/swarm/stack.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { pinnedHosts } from '../../../api/swarm/volume/data-mounts.ts'
import { poll } from '../../../base/async/poll.ts'
import { ShoalError } from '../../../base/errors.ts'
import { hasRemoteCode } from '../../../client/api-client.ts'
import { hostPathsOf } from '../../../compose/project/ties.ts'
import { awaitVolumesDrained } from '../../../features/volumes/cli/await-moves.ts'
import { planNodes } from '../../../machine/stranded-services.ts'
import { confirm, isInteractive } from '../../ask.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command, type Command } from '../../command/command.ts'
import { text, texts, toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { badUsage, delegate } from '../../command/parse.ts'
import { checkPorts, confirmPorts } from '../../swarm/confirm-ports.ts'
import { reconnecting } from '../../up/connection.ts'
import { readNode, updateNode } from './node-api.ts'

const POLL_MS = 500
const PROMOTION_TIMEOUT_MS = 60_000
const ON_NODE_STATES: readonly string[] = ['assigned', 'accepted', 'preparing', 'ready', 'starting', 'running']

export const NODE_PROMOTE = changeRoleCommand('manager', ref => `Node ${ref} promoted to a manager in the swarm.`)
export const NODE_DEMOTE = changeRoleCommand('worker', ref => `Manager ${ref} demoted in the swarm.`)

export const NODE_UPDATE = command({
  usage: '[OPTIONS] NODE',
  examples: ['shoal node update --availability drain puffin', 'shoal node update --label-add disk=ssd gannet'],
  words: [1, 1],
  flags: {
    availability: text('Availability: active, pause or drain'),
    detach: toggle('Exit immediately (default true); false waits until tasks and volumes have left a drained node', {
      initial: true,
    }),
    'label-add': texts('Add or update a node label: KEY=VALUE'),
    'label-rm': texts('Remove a node label by its key'),
    role: text('Role of the node: worker or manager'),
    yes: toggle('Change the node even if that stops a service, or takes a port from a program', { short: 'y' }),
  },
  run: async (context, { words: [ref = ''], flags }) => {
    const node = await readNode(context, ref)
    const labels = new Map(Object.entries(node.Spec?.Labels ?? {}))
    for (const label of flags['label-add']) {
      const [, name = '', value = ''] = /^([^=]*)(?:=([\s\S]*))?$/.exec(label) ?? []
      if (name === '') throw badUsage(`--label-add "${label}" has no key: use KEY=VALUE`)
      labels.set(name, value)
    }
    for (const name of flags['label-rm'])
      if (!labels.delete(name)) throw badUsage(`node ${ref} has no label ${name} to remove`)
    const spec = {
      ...node.Spec,
      ...(flags.availability === undefined ? {} : { Availability: flags.availability as NodeSpec['Availability'] }),
      ...(flags.role === undefined ? {} : { Role: flags.role as NodeSpec['Role'] }),
      Labels: Object.fromEntries(labels),
    }
    await confirmStops(context, { ID: node.ID, Spec: spec }, node.Description?.Hostname ?? '', flags.yes)
    // A label can make it a node of the HTTP ingress.
    if (flags['label-add'].length > 0)
      await confirmPorts(context, await checkPorts(context, { Node: { ID: node.ID, Labels: spec.Labels } }), flags.yes)
    await updateNode(context, node, spec)
    print(context, ref)
    if (flags.detach || spec.Availability !== 'drain') return
    // An operator may not list volumes, and waits only for the tasks.
    await awaitVolumesDrained(context, node.ID ?? '').catch((error: unknown) => {
      if (!hasRemoteCode(error, 'role-too-low')) throw error
    })
    await awaitEmpty(context, node.ID ?? '')
  },
})

export const NODE_DRAIN = command({
  usage: '[OPTIONS] NODE',
  examples: ['shoal node drain puffin'],
  words: [1, 1],
  flags: {
    detach: toggle('Exit immediately instead of waiting until tasks and volumes have left', { short: 'd' }),
    yes: toggle('Drain the node even if that stops a service, because no other node can run it', { short: 'y' }),
  },
  run: async (context, { words, flags }) => {
    await delegate(context, NODE_UPDATE, words, { ...flags, availability: 'drain' })
    printError(context, `To use the node again: shoal node update --availability active ${words[0]}`)
  },
})

/**
 * Warns of tasks that no other node could run.
 * @throws ShoalError `not-confirmed` if a service would stop and the user has not confirmed that
 */
async function confirmStops(context: CliContext, node: Node, hostname: string, isAgreed: boolean): Promise<void> {
  const { Stranded = [] } = (await planNodes(context.api(), [node])) ?? {}
  for (const {
    Name,
    NodeIDs: { length },
    Remaining,
    Reason,
  } of Stranded) {
    const tie = node.Spec?.Availability === 'drain' ? await hostTieOf(context, Name, hostname) : undefined
    printError(context, `Warning: ${Name} would lose ${length} of ${length + Remaining} tasks: ${tie ?? Reason}`)
  }
  const stopped = Stranded.filter(({ Remaining }) => Remaining === 0).map(({ Name }) => Name)
  if (
    stopped.length === 0 ||
    isAgreed ||
    (isInteractive(context) && (await confirm(context, 'Change the node anyway?')))
  )
    return
  const message = `the node was not changed, because that would stop ${someNames(stopped)}; add --yes to go on`
  throw new ShoalError('failed-precondition', 'not-confirmed', message)
}

/**
 * Names the host paths and devices for which `shoal up` pins a service to its node, since its user has never seen that
 * constraint. The managers' reason cannot name them, because roles that may not see mounts read it too.
 */
async function hostTieOf(context: CliContext, name: string, hostname: string): Promise<string | undefined> {
  const { Spec } = await context.api().get(`/services/${encodeURIComponent(name)}`)
  const { Placement, ContainerSpec } = Spec?.TaskTemplate ?? {}
  const { Mounts, HostConfig } = ContainerSpec ?? {}
  if (Spec?.Labels?.[COMPOSE_SERVICE_LABEL] === undefined || !pinnedHosts(Placement?.Constraints).includes(hostname))
    return undefined
  const ties = hostPathsOf({
    volumes: Mounts?.map(({ Type, Source, ReadOnly }) => ({
      type: Type ?? 'bind',
      source: Source,
      read_only: ReadOnly,
    })),
    devices: HostConfig?.Devices?.map(({ PathOnHost }) => ({ source: PathOnHost })),
  }).map(({ path }) => `the ${path.startsWith('/dev/') ? 'device' : 'host path'} ${path}`)
  return ties.length === 0 ? undefined : `it is tied to ${hostname}, where it uses ${someNames(ties)}`
}

/**
 * Waits until a drained node runs no service tasks, or is down. Needs no timeout: the managers give each drain a
 * deadline.
 */
async function awaitEmpty(context: CliContext, nodeId: string): Promise<void> {
  let lastPrinted = ''
  const isEmpty = async (): Promise<boolean> => {
    const { Spec, Status } = await context.api().get(`/nodes/${nodeId}`)
    const tasks = await context.api().get('/tasks', { filters: JSON.stringify({ node: [nodeId] }) })
    const remainingTasks = tasks.filter(task => task.ServiceID && ON_NODE_STATES.includes(task.Status?.State ?? ''))
    if (remainingTasks.length === 0 || Status?.State === 'down') return true
    if (Spec?.Availability !== 'drain')
      throw new ShoalError('cancelled', 'cancelled', `the drain was cancelled: the node is ${Spec?.Availability} again`)
    const names = remainingTasks.map(({ Name = '' }) => Name.replace(/\.\w+$/, '')).sort()
    const text = `Waiting for ${someNames(names)} to leave the node`
    if (text !== lastPrinted) printError(context, (lastPrinted = text))
    return false
  }
  await reconnecting(context, async () =>
    poll(isEmpty, { clock: context.clock, signal: context.signal, intervalMs: POLL_MS }),
  )
}

function changeRoleCommand(role: 'manager' | 'worker', messageOf: (ref: string) => string): Command {
  return command({
    usage: 'NODE [NODE...]',
    examples: [`shoal node ${role === 'manager' ? 'promote' : 'demote'} gannet puffin`],
    words: [1],
    flags: {},
    run: async (context, { words }) =>
      forEach(context, words, async ref => {
        const node = await readNode(context, ref)
        const hadRole = node.Spec?.Role === role
        if (!hadRole) await updateNode(context, node, { ...node.Spec, Role: role })
        if (role === 'manager' && !node.ManagerStatus && !(await joinsManagers(context, node.ID ?? ref)))
          return `Node ${ref} is to become a manager, but has not joined them yet. See "shoal network doctor".`
        return hadRole ? `Node ${node.ID ?? ref} is already a ${role}.` : messageOf(ref)
      }),
  })
}

/** Waits for a promoted node to join the managers, unless it is down. Until then it does not count for their quorum. */
async function joinsManagers(context: CliContext, nodeId: string): Promise<boolean> {
  const { clock, signal } = context
  const settledNode = async (): Promise<Node | false> => {
    const node = await context.api().get(`/nodes/${nodeId}`)
    return (node.ManagerStatus?.Reachability === 'reachable' || node.Status?.State === 'down') && node
  }
  const node = await reconnecting(context, async () =>
    poll(settledNode, { clock, signal, intervalMs: POLL_MS, timeoutMs: PROMOTION_TIMEOUT_MS }),
  )
  return node?.ManagerStatus?.Reachability === 'reachable'
}
